package recorder

import (
	"testing"
	"time"

	"maille/relay"
)

const ms = int64(1e6)

// sender is a participant whose clock has a different epoch and runs slightly fast.
type sender struct {
	clock *participantClock
	start int64   // its clock's epoch, in relay.Now time
	drift float64 // seconds gained per second
}

func (s *sender) ntp(at int64) uint64 {
	ns := uint64(float64(at-s.start)*(1+s.drift)) + 77e9
	return ns/1e9<<32 | ns%1e9<<32/1e9
}

func (s *sender) rtp(at int64, rate int64) uint32 {
	return uint32(int64(float64(at-s.start)*(1+s.drift)/1e3) * rate / 1e6)
}

// Audio with 30 ms of latency and video with 90 ms stay in sync for an hour, even though the sender's clock gains 180
// ms.
func TestAudioVideoSync(t *testing.T) {
	s := &sender{clock: new(participantClock), start: 5e9, drift: 50e-6}
	audio, video := s.clock.Track(48000), s.clock.Track(90000)
	worst, last := int64(0), int64(0)
	type frame struct {
		stamp packetTime
		at    int64
	}
	var frames []frame
	for at := s.start; at < s.start+3600*second; at += 20 * ms {
		frames = append(frames, frame{audio.Add(0, 1, s.rtp(at, 48000)+1e9, at+30*ms+at/ms%7*ms), at})
		frames = append(frames, frame{video.Add(2, 2, s.rtp(at, 90000)+4e9, at+90*ms+at/ms%11*ms), at})
		if at%(5*second) == 2500*ms { // like browsers, report some time after the first packet
			audio.Report(relay.Clock{NTP: s.ntp(at), RTP: s.rtp(at, 48000) + 1e9, Arrived: at + 30*ms})
			video.Report(relay.Clock{Spatial: 2, NTP: s.ntp(at), RTP: s.rtp(at, 90000) + 4e9, Arrived: at + 35*ms})
		}
		if at%(5*second) == 0 && at > s.start {
			s.clock.Settle()
			for _, f := range frames {
				off := s.clock.Time(f.stamp) - f.at - 30*ms
				worst, last = max(worst, off, -off), off
			}
			frames = frames[:0]
		}
	}
	if worst > 5*ms {
		t.Errorf("a frame is off by %d ms; the last by %d ms", worst/ms, last/ms)
	}
}

// Without sender reports, frames are placed at their arrival time with jitter removed.
func TestWithoutReports(t *testing.T) {
	p := new(participantClock)
	track := p.Track(48000)
	var stamps []packetTime
	for i := range int64(100) {
		stamps = append(stamps, track.Add(0, 1, uint32(i*960), 1e12+i*20*ms+i%5*10*ms))
	}
	p.Settle()
	for i, s := range stamps {
		if got, want := p.Time(s), int64(1e12)+int64(i)*20*ms; got != want {
			t.Fatalf("frame %d at %d, want %d", i, got, want)
		}
	}
}

// A microphone that is unplugged for 10 s, during which no samples are counted, leaves a 10 s gap. A one-second network
// stall leaves no gap.
func TestPauses(t *testing.T) {
	for _, tc := range []struct {
		name         string
		counted      bool // timestamps keep advancing during the pause
		stall, after int64
	}{
		{name: "unplugged", after: 10 * second},
		{name: "muted", after: 10 * second, counted: true},
		{name: "network", stall: second},
	} {
		p := new(participantClock)
		track := p.Track(48000)
		timestamp, at := uint32(7), int64(1e12)
		var last packetTime
		var want int64
		for i := range 200 {
			if i == 100 {
				at += tc.after
				if tc.counted {
					timestamp += uint32(tc.after / second * 48000)
				}
			}
			arrived := at
			if i >= 100 {
				arrived = max(at, 1e12+100*20*ms+tc.stall)
			}
			last, want = track.Add(0, 1, timestamp, arrived), at
			timestamp, at = timestamp+960, at+20*ms
		}
		p.Settle()
		if got := p.Time(last); got != want {
			t.Errorf("%s: the last frame is off by %d ms", tc.name, (got-want)/ms)
		}
	}
}

// A sender report for an older stream of a track is ignored and does not shift other tracks.
func TestOldReport(t *testing.T) {
	p := new(participantClock)
	video, audio := p.Track(90000), p.Track(48000)
	first, other := video.Add(0, 1, 1000, 1e12), audio.Add(0, 2, 500, 1e12)
	video.Report(relay.Clock{NTP: 1 << 40, RTP: 3e9, Arrived: 1e12 - second})
	audio.Report(relay.Clock{NTP: 9 << 40, RTP: 500, Arrived: 1e12})
	p.Settle()
	for name, stamp := range map[string]packetTime{"video": first, "audio": other} {
		if got := p.Time(stamp); got != 1e12 {
			t.Errorf("%s is off by %d ms", name, (got-1e12)/ms)
		}
	}
}

// An overloaded sender drops samples, so its timestamps fall behind its own clock. From the next report on, audio and
// video must be back at their capture times, because a live mix discards media that is dated before what it has already
// sent.
func TestSenderLosesSamples(t *testing.T) {
	s := &sender{clock: new(participantClock), start: 5e9}
	audio, video := s.clock.Track(48000), s.clock.Track(90000)
	lost := int64(0)
	for at := s.start; at < s.start+50*second; at += 20 * ms {
		if at%(5*second) == second {
			lost += 200 * ms
		}
		stamps := []packetTime{
			audio.Add(0, 1, s.rtp(at-lost, 48000), at+30*ms), video.Add(0, 2, s.rtp(at, 90000), at+30*ms),
		}
		if at%(5*second) != 0 {
			continue
		}
		audio.Report(relay.Clock{NTP: s.ntp(at), RTP: s.rtp(at-lost, 48000), Arrived: at + 30*ms})
		video.Report(relay.Clock{NTP: s.ntp(at), RTP: s.rtp(at, 90000), Arrived: at + 30*ms})
		s.clock.Settle()
		for i, stamp := range stamps {
			if off := s.clock.Time(stamp) - at - 30*ms; off < -ms || off > ms {
				t.Fatalf("after %d ms were lost, track %d is off by %d ms", lost/ms, i, off/ms)
			}
		}
	}
}

// A frozen node reads the packets that waited in its socket when it thaws. They keep their time, also if the rest was
// dropped. Packets that resume at their normal pace come from a sender whose timestamps had stopped.
func TestBacklogKeepsItsTime(t *testing.T) {
	const ms = int64(time.Millisecond)
	for _, tc := range []struct {
		name             string
		muted            bool
		interval, wantAt int64 // between the arrivals after the gap, and the time of the first of those packets
	}{
		{"burst", false, ms / 10, 1000 * ms},
		{"burst after a mute", true, 0, 28_020 * ms},
		{"paused sender", false, 20 * ms, 30_000 * ms},
	} {
		p := new(participantClock)
		track := p.Track(48000)
		for i := range int64(50) {
			track.Add(0, 1, uint32(i*960), i*20*ms)
		}
		p.Settle()
		track.muted = tc.muted
		var stamps []packetTime
		for i := range int64(100) {
			stamps = append(stamps, track.Add(0, 1, uint32((50+i)*960), 30_000*ms+i*tc.interval))
		}
		live := track.Add(0, 1, uint32((50+2000)*960), 40_000*ms)
		p.Settle()
		if first, last := p.Time(stamps[0]), p.Time(stamps[99]); first != tc.wantAt || last != tc.wantAt+1980*ms {
			t.Errorf("%s: dated from %d to %d ms", tc.name, first/ms, last/ms)
		}
		if at := p.Time(live); at != 40_000*ms {
			t.Errorf("%s: the next packet is at %d ms", tc.name, at/ms)
		}
	}
}
