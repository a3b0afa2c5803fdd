package pace

import (
	"testing"
	"time"

	"maille/node/ingress/av"
)

const (
	ms    = time.Millisecond
	frame = 20 * ms
)

var audio, video = &av.Stream{}, &av.Stream{Video: true}

func TestJumpsKeepStreamsContinuousAndInSync(t *testing.T) {
	for _, live := range []bool{true, false} {
		for _, jump := range []time.Duration{-time.Hour, -3 * time.Second, time.Minute, 1 << 32 * ms} {
			line := Timeline{Live: live}
			stamp := func(at time.Duration) time.Duration {
				if at >= time.Second {
					return at + jump
				}
				return at
			}
			placed := make(map[time.Duration]time.Duration)
			const lag = 10 * frame // with which audio arrives
			for at := time.Duration(0); at < 2*time.Second; at += frame {
				v := line.Place(av.Frame{Stream: video, DTS: stamp(at), PTS: stamp(at) + 2*frame}, at)
				if placed[at] = v.DTS; (v.DTS-Start-at).Abs() > 2*frame || v.PTS != v.DTS+2*frame {
					t.Fatalf("live %v, jump %v: video of %v is at %v, %v", live, jump, at, v.DTS, v.PTS)
				}
				if at >= lag {
					a := line.Place(av.Frame{Stream: audio, DTS: stamp(at - lag), PTS: stamp(at - lag)}, at)
					if a.DTS != placed[at-lag] {
						t.Fatalf("live %v, jump %v: audio of %v is %v off", live, jump, at-lag, a.DTS-placed[at-lag])
					}
				}
			}
		}
	}
}

func TestPausesAreNotJumps(t *testing.T) {
	live, file := Timeline{Live: true}, Timeline{}
	for at := time.Duration(0); at < time.Minute; at += 8 * time.Second {
		f := av.Frame{Stream: video, DTS: at, PTS: at}
		if a, b := live.Place(f, at).DTS, file.Place(f, 0).DTS; a != Start+at || b != Start+at {
			t.Fatalf("the frame of %v is at %v if live and at %v in a file", at, a, b)
		}
	}
}

func TestGate(t *testing.T) {
	// play returns when a minute of media has been admitted, if frame i is available at available(i).
	play := func(live bool, size int, available func(dts time.Duration) time.Duration) (now time.Duration) {
		g := Gate{Live: live}
		for dts := time.Duration(0); dts <= time.Minute; dts += frame {
			now = max(now, available(dts))
			now += g.Wait(dts, size, now)
		}
		return now
	}
	immediately := func(time.Duration) time.Duration { return 0 }
	stalled := func(dts time.Duration) time.Duration { return min(dts/(10*time.Second), 1) * 13 * time.Second }
	for name, tt := range map[string][2]time.Duration{
		"a file plays in real time":             {play(false, 100, immediately), time.Minute},
		"a file does not catch up":              {play(false, 100, stalled), 63*time.Second - fileBurst},
		"a fast encoder is slowed down":         {play(true, 100, immediately), time.Minute*99/100 - liveBurst},
		"a fast clock is not":                   {play(true, 100, func(dts time.Duration) time.Duration { return dts * 999 / 1000 }), time.Minute * 999 / 1000},
		"twice the bitrate takes twice as long": {play(false, 2*maxBitrate/8/50, immediately), 2*time.Minute - bitrateBurst},
	} {
		if (tt[0] - tt[1]).Abs() > 3*frame {
			t.Errorf("%s: took %v, want %v", name, tt[0], tt[1])
		}
	}
}

func TestFileIsBuffered(t *testing.T) {
	var p Playout
	for _, tt := range []struct{ dts, now, wait time.Duration }{
		{0, 0, MaxDelay},
		{frame, frame + 300*ms, MaxDelay - 300*ms},
		{2 * frame, 5 * time.Second, MaxDelay},
	} {
		p.Admitted(tt.dts, tt.now)
		if p.Ready(tt.dts, tt.now); p.Wait(tt.dts, tt.now) != tt.wait {
			t.Errorf("the frame of %v waits %v, want %v", tt.dts, p.Wait(tt.dts, tt.now), tt.wait)
		}
	}
}

func TestPlayoutDelay(t *testing.T) {
	p := Playout{Live: true}
	var now time.Duration
	// run plays audio without delay, and video that takes the given time. It returns the last wait of each.
	run := func(length, encoding time.Duration) (audio, video time.Duration) {
		for end := now + length; now < end; now += frame {
			p.Admitted(now, now)
			p.Ready(now, now)
			p.Ready(now-encoding, now)
			audio, video = p.Wait(now, now), p.Wait(now-encoding, now)
		}
		return audio, video
	}
	for _, tt := range []struct {
		name                           string
		length, encoding, audio, video time.Duration
	}{
		{"pass-through adds nothing", time.Second, 0, 0, 0},
		{"audio waits for the encoder", frame, 200 * ms, 200 * ms, 0},
		{"but not without limit", frame, 3 * time.Second, MaxDelay, MaxDelay - 3*time.Second},
		{"a large excess is skipped", 2*window + frame, 200 * ms, 200 * ms, 0},
		{"a small one drains", 10 * time.Second, 100 * ms, 100 * ms, 0},
	} {
		if a, v := run(tt.length, tt.encoding); a != tt.audio || v != tt.video {
			t.Errorf("%s: audio waits %v and video %v, want %v and %v", tt.name, a, v, tt.audio, tt.video)
		}
	}
}

func TestSlidesKeepTheirTimes(t *testing.T) {
	var line Timeline
	slides := &av.Stream{Video: true, Continuous: true}
	for at := time.Duration(0); at < time.Hour; at += 10 * time.Minute {
		f := line.Place(av.Frame{Stream: slides, DTS: at, PTS: at + 20*time.Minute}, 0)
		if f.DTS != Start+at || f.PTS != f.DTS+20*time.Minute {
			t.Fatalf("the slide of %v is at %v, %v", at, f.DTS, f.PTS)
		}
	}
}

func TestAudioJoinsAtDiscontinuity(t *testing.T) {
	var line Timeline
	line.Place(av.Frame{Stream: video}, 0)
	line.Place(av.Frame{Stream: video, DTS: 3 * time.Second}, 0)
	a, v := line.Place(av.Frame{Stream: audio, Discontinuity: true}, 0), line.Place(av.Frame{Stream: video}, 0)
	if a.DTS != v.DTS {
		t.Errorf("audio is at %v and video at %v", a.DTS, v.DTS)
	}
}

func TestStill(t *testing.T) {
	const s = time.Second
	var still Still
	still.Admitted(5*s, s, 3*s, 0) // the audio is 2 s ahead
	for _, tt := range []struct {
		name                 string
		position, now, until time.Duration
		overdue              bool
	}{
		{"a bundle of audio", 4 * s, frame, 0, false},
		{"a stalled download", 3 * s, s, 0, false},
		{"a pause", 5 * s, 2 * s, 3*s - stillMargin, false},
		{"the reordered frame", 8 * s, 5 * s, 6*s - stillMargin, true},
		{"only once", 9 * s, 6 * s, 7*s - stillMargin, false},
	} {
		if until, overdue := still.Advance(tt.position, tt.now); until != tt.until || overdue != tt.overdue {
			t.Errorf("%s: got %v and %v", tt.name, until, overdue)
		}
	}
}
