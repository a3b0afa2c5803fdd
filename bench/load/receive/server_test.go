package receive

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/pion/rtcp"

	"maille/bench/load/clip"
	"maille/bench/load/stamp"
)

// server is a fake SFU that forwards a camera and a microphone to one subscriber, with configurable impairments.
type server struct {
	delay func(sent time.Duration) time.Duration
	// lose, repeat and damage select packets by the sequence number that the subscriber sees.
	lose, repeat, damage func(seq int, sent time.Duration) bool
	// repair enables retransmission of NACKed packets.
	repair bool
	muted  func(sent time.Duration) bool
	quiet  func(sent time.Duration) bool // the microphone is silent
	layers func(sent time.Duration) int  // highest temporal layer to forward; nil forwards all
}

const (
	startTime = 1000 * time.Hour // Unix time
	videoSSRC = 1
	audioSSRC = 2
)

type forwarded struct {
	Packet
	payload []byte
}

// run simulates the given length of media and returns the subscriber's measurements.
func (f server) run(t *testing.T, length time.Duration) (*Subscriber, *Totals) {
	t.Helper()
	never := func(int, time.Duration) bool { return false }
	for _, choice := range []*func(int, time.Duration) bool{&f.lose, &f.repeat, &f.damage} {
		if *choice == nil {
			*choice = never
		}
	}
	var wire []forwarded
	sent := make(map[uint32][]forwarded)
	forward := func(ssrc uint32, at time.Duration, payload []byte) {
		seq := len(sent[ssrc])
		p := forwarded{Packet{At: int64(startTime + at + f.delay(at)), SSRC: ssrc, Seq: uint16(seq + 65000), Size: len(payload), Video: ssrc == videoSSRC}, slices.Clone(payload)}
		sent[ssrc] = append(sent[ssrc], p)
		if f.lose(seq, at) {
			return
		}
		if f.damage(seq, at) {
			p.payload[len(payload)/2] ^= 4
		}
		wire = append(wire, p)
		if f.repeat(seq, at) {
			p.At += int64(time.Millisecond)
			wire = append(wire, p)
		}
	}
	f.publish(t, length, forward)
	slices.SortStableFunc(wire, func(a, b forwarded) int { return cmp.Compare(a.At, b.At) })
	totals := NewTotals(2)
	s := NewSubscriber(1, 9, totals)
	tick := int64(startTime)
	for len(wire) > 0 {
		p := wire[0]
		wire = wire[1:]
		for ; tick < p.At; tick += int64(5 * time.Millisecond) {
			for _, r := range s.Feedback(tick) {
				nack, ok := r.(*rtcp.TransportLayerNack)
				if !ok || !f.repair {
					continue
				}
				for _, pair := range nack.Nacks {
					for _, seq := range pair.PacketList() {
						again := sent[nack.MediaSSRC][seq-65000]
						again.At, again.Repair = tick+int64(40*time.Millisecond), true
						at, _ := slices.BinarySearchFunc(wire, again.At, func(w forwarded, at int64) int { return cmp.Compare(w.At, at) })
						wire = slices.Insert(wire, at, again)
					}
				}
			}
		}
		var m stamp.Stamp
		found, intact := clip.Stamp(&m, p.payload)
		if p.Damaged = !intact; found {
			p.Stamp, p.Marked = &m, m.Part == m.Parts-1
		}
		s.Take(p.Packet)
	}
	return s, totals
}

func (f server) publish(t *testing.T, length time.Duration, forward func(uint32, time.Duration, []byte)) {
	t.Helper()
	camera, err := clip.NewVideo("vp8", 0, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	microphone, err := clip.NewSound(2, 0)
	if err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, clip.MaxPayload)
	number, key := uint32(0), true
	for at := time.Duration(0); at < length; at += defaultFrameInterval {
		if f.muted != nil && f.muted(at) {
			key = true
			continue
		}
		number++
		camera.Next(number, key, 2000)
		key = false
		for last := false; !last; {
			var payload []byte
			payload, last = camera.Packet(buf, time.Unix(0, int64(startTime+at)))
			var m stamp.Stamp
			if clip.Stamp(&m, payload); f.layers != nil && int(m.Temporal) > f.layers(at) {
				continue
			}
			forward(videoSSRC, at, payload)
		}
	}
	voiced := uint32(0)
	for at := time.Duration(0); at < length; at += audioInterval {
		voice := f.quiet == nil || !f.quiet(at)
		if voice {
			voiced++
		}
		if voice || at%(400*time.Millisecond) == 0 {
			forward(audioSSRC, at, microphone.Packet(buf, voiced, voice, time.Unix(0, int64(startTime+at))))
		}
	}
}

func constant(d time.Duration) func(time.Duration) time.Duration {
	return func(time.Duration) time.Duration { return d }
}

// near checks that two durations differ by at most 1 ms.
func near(t *testing.T, what string, got, want time.Duration) {
	t.Helper()
	if (got - want).Abs() > time.Millisecond {
		t.Errorf("%s: %s, want %s", what, got, want)
	}
}

func TestLatencyIsMeasured(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	f := server{delay: func(time.Duration) time.Duration {
		if r.IntN(10) == 0 {
			return 180 * time.Millisecond
		}
		return 80 * time.Millisecond
	}}
	_, totals := f.run(t, 20*time.Second)
	near(t, "median", totals.Delay[0][1].At(50), 80*time.Millisecond)
	near(t, "99th percentile", totals.Delay[0][1].At(99), 180*time.Millisecond)
	if n := totals.Delay[1][1].Count(); n != 0 {
		t.Errorf("%d packets from the wrong region", n)
	}
}

func TestLossIsMeasured(t *testing.T) {
	for _, loss := range []int{10, 50, 200} { // drop 1 in 10, 1 in 50 and 1 in 200 packets
		f := server{delay: constant(time.Millisecond), lose: func(seq int, _ time.Duration) bool { return seq%loss == loss/2 }}
		_, totals := f.run(t, time.Minute)
		for name, c := range map[string]float64{"audio": totals.Sound.Loss(), "video": totals.Video.Loss()} {
			if math.Abs(c-1/float64(loss)) > .001 {
				t.Errorf("%s: loss of %f, want %f", name, c, 1/float64(loss))
			}
		}
		f.repair = true
		if _, totals = f.run(t, time.Minute); totals.Video.Lost != 0 || totals.Video.Repaired < 3000/int64(loss) {
			t.Errorf("%+v with repairs", totals.Video)
		}
	}
}

func TestGapsAreMeasured(t *testing.T) {
	// Drop all audio and video for 2 s. Playback then continues without a new keyframe.
	cut := func(_ int, at time.Duration) bool { return at > 4*time.Second && at < 6*time.Second }
	s, totals := server{delay: constant(30 * time.Millisecond), lose: cut, repair: true}.run(t, 20*time.Second)
	audio, _, _, _ := s.Gaps(int64(startTime + 20*time.Second))
	near(t, "audio", audio, 2*time.Second)
	if totals.Events.Freezes != 1 {
		t.Errorf("%d freezes", totals.Events.Freezes)
	}

	// Hold back 2 s of packets and deliver them in one burst.
	late := func(at time.Duration) time.Duration {
		return 30*time.Millisecond + max(0, 6*time.Second-max(at, 4*time.Second))%(2*time.Second)
	}
	s, totals = server{delay: late}.run(t, 20*time.Second)
	_, video, _, _ := s.Gaps(int64(startTime + 20*time.Second))
	near(t, "late video", video, 2*time.Second)
	if totals.Video.Lost != 0 || totals.Events.Frozen < 1900*time.Millisecond {
		t.Errorf("%+v %+v", totals.Video, totals.Events)
	}
}

func TestSilenceAndMutingAreNotGaps(t *testing.T) {
	pause := func(at time.Duration) bool { return at > 4*time.Second && at < 9*time.Second }
	s, totals := server{delay: constant(30 * time.Millisecond), quiet: pause, muted: pause}.run(t, 20*time.Second)
	audio, video, _, _ := s.Gaps(int64(startTime + 20*time.Second))
	if audio > 100*time.Millisecond || video > 100*time.Millisecond || totals.Events.Freezes > 0 {
		t.Errorf("gaps of %s and %s, %d freezes", audio, video, totals.Events.Freezes)
	}
}

func TestDuplicateAndCorruptPacketsAreCounted(t *testing.T) {
	planted := func(n int) func(int, time.Duration) bool {
		return func(seq int, _ time.Duration) bool { return seq == n }
	}
	_, totals := server{delay: constant(time.Millisecond), repeat: planted(100), damage: planted(200)}.run(t, 20*time.Second)
	for name, c := range map[string]struct{ repeated, corrupted, lost int64 }{
		"audio": {totals.Sound.Repeated, totals.Sound.Corrupted, totals.Sound.Lost},
		"video": {totals.Video.Repeated, totals.Video.Corrupted, totals.Video.Lost},
	} {
		if c.repeated != 1 || c.corrupted != 1 || c.lost != 1 {
			t.Errorf("%s: %+v, want one of each", name, c)
		}
	}
}

// A server that drops temporal layers renumbers the remaining packets, so there is no loss and the video keeps playing.
func TestDroppedLayersAreNotLoss(t *testing.T) {
	f := server{delay: constant(time.Millisecond), layers: func(at time.Duration) int {
		if at > 5*time.Second && at < 10*time.Second {
			return 0
		}
		return 2
	}}
	s, totals := f.run(t, 20*time.Second)
	_, video, _, _ := s.Gaps(int64(startTime + 20*time.Second))
	near(t, "longest gap", video, 4*defaultFrameInterval)
	s, _ = server{delay: constant(time.Millisecond)}.run(t, 20*time.Second)
	_, video, _, _ = s.Gaps(int64(startTime + 20*time.Second))
	near(t, "longest gap with all layers", video, defaultFrameInterval)
	if totals.Video.Lost != 0 || totals.Events.PLI != 0 || totals.Events.Freezes > 1 {
		t.Errorf("%+v %+v", totals.Video, totals.Events)
	}
}

// A subscriber stops NACKing packets that it no longer needs. The test drops every fourth frame, choosing frames that
// no other frame refers to.
func TestNACKsStopWhenPlaybackContinues(t *testing.T) {
	_, totals := server{delay: constant(time.Millisecond), lose: func(seq int, _ time.Duration) bool { return seq%8 == 3 }}.run(t, 20*time.Second)
	if lost := totals.Video.Lost + totals.Sound.Lost; totals.Events.NACK < lost || totals.Events.NACK > 2*lost || lost < 100 {
		t.Errorf("%d requests for %d packets", totals.Events.NACK, lost)
	}
}

// Leaving deliberately does not count as a gap, but losing the connection does.
func TestLeavingIsNotAGap(t *testing.T) {
	for _, leaves := range []bool{true, false} {
		s := NewSubscriber(0, 9, NewTotals(1))
		packet := func(at time.Duration, number uint32, video bool) {
			m := stamp.Stamp{Track: 1, Sent: startTime + at, Number: number, Packet: uint16(number), Parts: 1, Voice: !video, Video: video, Key: true}
			if video {
				m.Track = 2
			}
			s.Take(Packet{At: int64(startTime + at), SSRC: m.Track, Seq: uint16(number), Video: video, Marked: video, Stamp: &m})
		}
		both := func(at time.Duration) {
			packet(at, 1+uint32(at/audioInterval), false)
			packet(at, 1+uint32(at/defaultFrameInterval), true)
		}
		both(0)
		s.Disconnected()
		if leaves {
			s.Leave()
		}
		both(7 * time.Second)
		both(7*time.Second + defaultFrameInterval)
		audio, video, _, _ := s.Gaps(int64(startTime + 7*time.Second + 2*defaultFrameInterval))
		want := 7 * time.Second
		if leaves {
			want = defaultFrameInterval
		}
		near(t, "audio", audio, want)
		near(t, "video", video, want)
	}
}

// A packet that went missing before the counters were reset does not affect them when it finally arrives.
func TestLatePacketsFromBeforeReset(t *testing.T) {
	totals := NewTotals(1)
	s := NewSubscriber(0, 9, totals)
	take := func(seqs ...uint16) {
		for _, seq := range seqs {
			s.Take(Packet{At: int64(startTime), SSRC: 5, Seq: seq})
		}
	}
	take(65530, 65532, 65535)
	totals.Sound.Lost = 0
	s.Begin(int64(startTime))
	take(65531, 1, 65533) // 0 is missing now
	if totals.Sound.Lost != 1 {
		t.Errorf("%d packets lost, want 1", totals.Sound.Lost)
	}
	for n := range uint16(60_000) {
		take(2 + n)
	}
	take(60_003, 60_002)
	if totals.Sound.Lost != 1 {
		t.Errorf("%d packets lost after a late one, want 1", totals.Sound.Lost)
	}
}

// Without retransmission, the frames after a lost reference cannot be decoded, and the subscriber requests a keyframe.
func TestLostReferenceFreezesVideo(t *testing.T) {
	s, totals := server{delay: constant(time.Millisecond), lose: func(seq int, _ time.Duration) bool { return seq == 240 }}.run(t, 10*time.Second)
	frozen, watched := s.Still(int64(startTime + 10*time.Second))
	if _, video, _, _ := s.Gaps(int64(startTime + 10*time.Second)); frozen != 1 || watched != 1 || video < 5*time.Second || totals.Events.PLI < 8 {
		t.Errorf("%d of %d frozen, gap %s, %d keyframe requests", frozen, watched, video, totals.Events.PLI)
	}
	s.End(int64(startTime + 10*time.Second))
	if share := totals.Events.FrozenShare(); share < .5 || share > .95 {
		t.Errorf("frozen for %.0f%% of the time, want the unfinished freeze to count", 100*share)
	}
}

// Receiver reports echo the last sender report, from which servers compute the round-trip time.
func TestReportsAnswerSenderReports(t *testing.T) {
	s := NewSubscriber(0, 9, NewTotals(1))
	s.Take(Packet{At: int64(startTime), SSRC: 5, Seq: 7})
	s.SenderReport(5, 0xabcd, int64(startTime))
	s.SenderReport(6, 1, int64(startTime)) // no packets have arrived on this SSRC
	out := s.Feedback(int64(startTime + 500*time.Millisecond))
	if r := out[0].(*rtcp.ReceiverReport).Reports; len(r) != 1 || r[0].LastSenderReport != 0xabcd || r[0].Delay != 1<<15 || r[0].LastSequenceNumber != 7 {
		t.Errorf("%+v", r)
	}
}
