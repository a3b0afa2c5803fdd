package segment

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestCutsAtPauses(t *testing.T) {
	for name, pause := range map[string]func(time.Duration) []Packet{"silence": silence, "DTX": dtx} {
		t.Run(name, func(t *testing.T) {
			word := voice(960 * ms)
			heard := hear(t, 2, stream(silence(1000*ms), word, pause(280*ms), word, pause(1800*ms), word, pause(1000*ms)))
			for i, speech := range [][2]time.Duration{{1000 * ms, 3200 * ms}, {5000 * ms, 5960 * ms}} {
				between(t, "lead-in", speech[0]-heard[i].start, 180*ms, 300*ms)
				between(t, "tail", heard[i].end()-speech[1], 0, 260*ms)
				between(t, "latency", heard[i].closed-speech[1], 400*ms, 540*ms)
			}
		})
	}
}

func TestFindsSentenceInNoise(t *testing.T) {
	for name, background := range map[string]func(float64) float64{"fan": noise(0.015, 0.9), "typing": typing()} {
		t.Run(name, func(t *testing.T) {
			speech, end := playClip(sentence(), 3), 3*time.Second+sentence().Duration()
			packets := stream(encode(end+time.Second, func(t float64) float64 { return speech(t) + background(t)/2 }))
			for _, packets := range [][]Packet{packets, withoutLevels(packets)} {
				u := hear(t, 1, packets)[0]
				between(t, "start", u.start, 2200*ms, 3050*ms)
				between(t, "end", u.end(), end-200*ms, end+500*ms)
			}
		})
	}
}

// None of these has the gliding pitch of a sentence.
func TestFindsSingleWords(t *testing.T) {
	for name, source := range map[string]func(float64) float64{"monotone": hum(110), "whispered": noise(0.03, 0.8), "faint": noise(0.002, 0.9)} {
		t.Run(name, func(t *testing.T) {
			word := encode(400*ms, func(t float64) float64 { return source(t) * max(0, math.Sin(math.Pi*t/0.2)) })
			hear(t, 1, stream(silence(time.Second), word, silence(time.Second)))
		})
	}
}

func TestIgnoresNoise(t *testing.T) {
	for name, signal := range map[string]func(float64) float64{
		"hiss": noise(0.1, 0), "rumble": noise(0.1, 0.995), "50 Hz": hum(50), "120 Hz": hum(120), "motor": hum(173), "typing": typing(),
	} {
		t.Run(name, func(t *testing.T) {
			packets := stream(silence(time.Second), encode(2*time.Second, signal))
			hear(t, 0, packets)
			hear(t, 0, withoutLevels(packets))
		})
	}
}

func TestQuietTracksAreNotDecoded(t *testing.T) {
	room := encode(400*ms, noise(0.0002, 0.9))
	for name, packets := range map[string][]Packet{
		"low level":     slices.Repeat(room, 10),
		"CELT silence":  withoutLevels(silence(time.Second)),
		"SILK inactive": withoutLevels(room[10:]),
	} {
		s := New(testRate)
		if listen(t, s, stream(packets)); s.decoder.opus != nil || len(s.gate.held) > 20 {
			t.Errorf("%s: decoded = %v, %d packets held", name, s.decoder.opus != nil, len(s.gate.held))
		}
	}
	s := New(testRate)
	if listen(t, s, stream(slices.Repeat(encode(400*ms, noise(0.03, 0)), 8))); !s.gate.skipped {
		t.Error("steady noise is still decoded after 3 s")
	}
}

func TestReorderingAndDuplicatesChangeNothing(t *testing.T) {
	packets := stream(silence(time.Second), voice(960*ms), silence(time.Second))
	want := hear(t, 1, packets)[0]
	for i := 1; i+3 < len(packets); i += 5 {
		packets[i], packets[i+3] = packets[i+3], packets[i]
	}
	packets = slices.Insert(packets, 62, packets[61], packets[55])
	if got := hear(t, 1, packets)[0]; !slices.Equal(got.pcm, want.pcm) {
		t.Error("the audio differs")
	}
}

func TestLossIsConcealed(t *testing.T) {
	packets := stream(voice(1920 * ms))
	for i := 17; i < len(packets); i += 12 {
		packets[i].Payload = nil
	}
	u := hear(t, 1, packets)[0]
	between(t, "length", u.length(), 1920*ms, 1920*ms)
	if lost := u.pcm[17*testRate/50:][:testRate/50]; slices.Max(lost) < 500 {
		t.Errorf("the lost frame peaks at %d", slices.Max(lost))
	}
}

func TestStreamRestart(t *testing.T) {
	first := stream(voice(960*ms), dtx(time.Second))
	hear(t, 2, slices.Concat(first, first))
}

func TestMonologue(t *testing.T) {
	heard := hear(t, 2, stream(voice(16800*ms)))
	between(t, "total", heard[0].length()+heard[1].length(), 16800*ms, 16800*ms)

	heard = hear(t, 2, stream(voice(7200*ms), silence(280*ms), voice(960*ms)))
	between(t, "cut", heard[0].end(), 7200*ms, 7480*ms)
}

func TestFlushForgetsAudio(t *testing.T) {
	s, l := New(testRate), listener{TB: t}
	for _, p := range stream(voice(480*ms), silence(400*ms)) {
		l.add(s.Push(p, epoch), epoch)
	}
	if l.add(s.Flush(), epoch); len(l.heard) != 1 || l.open {
		t.Fatalf("%d utterances, open = %v", len(l.heard), l.open)
	}
	between(t, "length of the next utterance", listen(t, s, stream(voice(480*ms)))[0].length(), 480*ms, 480*ms)
}

func TestFloodIsIgnored(t *testing.T) {
	s, samples := New(24000), 0
	for _, p := range stream(voice(time.Minute)) {
		for _, c := range s.Push(p, epoch) {
			samples += len(c.PCM)
		}
	}
	between(t, "audio", time.Duration(samples)*time.Second/24000, 10*time.Second, 12*time.Second)
}

// FuzzSegmenter mixes a payload into speech. Each 4 bytes of the script disturb one packet.
func FuzzSegmenter(f *testing.F) {
	f.Add(make([]byte, 100), []byte{0x03})
	f.Add(slices.Repeat([]byte{0, 0, 0, 0, 2, 9, 200, 1, 250, 128, 3, 0}, 12), []byte{0xfb, 0x06, 1, 2, 3, 4, 5, 6})
	f.Fuzz(func(t *testing.T, script, payload []byte) {
		s, l, now := New(testRate), listener{TB: t}, epoch
		for i, p := range stream(voice(time.Duration(len(script)/4) * frameDuration)) {
			step := script[4*i:]
			p.Seq += uint16(int8(step[0]))
			p.Timestamp += uint32(int8(step[1])) * 77
			now = now.Add(time.Duration(step[2]) * 4 * ms)
			p.Level, p.HasLevel = step[3]>>1, step[3]&2 != 0
			if step[3]&1 != 0 {
				p.Payload = payload
			}
			l.add(s.Tick(now), now)
			l.add(s.Push(p, now), now)
			if len(s.order.waiting) > reorderLimit || s.cutter.pendingDuration() > undecidedLimit {
				t.Fatal("a buffer exceeds its limit")
			}
		}
		if l.add(s.Flush(), now); l.open {
			t.Fatal("Flush left an utterance open")
		}
	})
}

// BenchmarkTrack measures 12 s of a track.
func BenchmarkTrack(b *testing.B) {
	for name, packets := range map[string][]Packet{"quiet": stream(silence(12 * time.Second)), "speech": stream(voice(12 * time.Second))} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				listen(b, New(testRate), packets)
			}
		})
	}
}
