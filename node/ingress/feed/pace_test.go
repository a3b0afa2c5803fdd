package feed

import (
	"testing"
	"time"

	"maille/node/ingress/av"
)

const (
	ms         = time.Millisecond
	pacedFrame = 20 * ms
)

var pacedAudio, pacedVideo = &av.Stream{}, &av.Stream{Video: true}

func TestJumpsKeepStreamsContinuousAndInSync(t *testing.T) {
	for _, live := range []bool{true, false} {
		for _, jump := range []time.Duration{-time.Hour, -3 * time.Second, time.Minute, 1 << 32 * ms} {
			line := timeline{Live: live}
			stamp := func(at time.Duration) time.Duration {
				if at >= time.Second {
					return at + jump
				}
				return at
			}
			placed := make(map[time.Duration]time.Duration)
			const lag = 10 * pacedFrame // with which audio arrives
			for at := time.Duration(0); at < 2*time.Second; at += pacedFrame {
				v := line.Place(av.Frame{Stream: pacedVideo, DTS: stamp(at), PTS: stamp(at) + 2*pacedFrame}, at)
				if placed[at] = v.DTS; (v.DTS-timelineStart-at).Abs() > 2*pacedFrame || v.PTS != v.DTS+2*pacedFrame {
					t.Fatalf("live %v, jump %v: video of %v is at %v, %v", live, jump, at, v.DTS, v.PTS)
				}
				if at >= lag {
					if a := line.Place(av.Frame{Stream: pacedAudio, DTS: stamp(at - lag), PTS: stamp(at - lag)},
						at); a.DTS != placed[at-lag] {
						t.Fatalf("live %v, jump %v: audio of %v is %v off", live, jump, at-lag, a.DTS-placed[at-lag])
					}
				}
			}
		}
	}
}

func TestPausesAreNotJumps(t *testing.T) {
	live, file := timeline{Live: true}, timeline{}
	for at := time.Duration(0); at < time.Minute; at += 8 * time.Second {
		f := av.Frame{Stream: pacedVideo, DTS: at, PTS: at}
		if a, b := live.Place(f, at).DTS, file.Place(f, 0).DTS; a != timelineStart+at || b != timelineStart+at {
			t.Fatalf("the frame of %v is at %v if live and at %v in a file", at, a, b)
		}
	}
}

func TestGate(t *testing.T) {
	// play returns when a minute of media has been admitted, if frame i is available at available(i).
	play := func(live bool, size int, available func(dts time.Duration) time.Duration) (now time.Duration) {
		g := rateGate{Live: live}
		for dts := time.Duration(0); dts <= time.Minute; dts += pacedFrame {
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
		if (tt[0] - tt[1]).Abs() > 3*pacedFrame {
			t.Errorf("%s: took %v, want %v", name, tt[0], tt[1])
		}
	}
}

func TestFileIsBuffered(t *testing.T) {
	var p playout
	for _, tt := range []struct{ dts, now, wait time.Duration }{
		{0, 0, maxPlayoutDelay},
		{pacedFrame, pacedFrame + 300*ms, maxPlayoutDelay - 300*ms},
		{2 * pacedFrame, 5 * time.Second, maxPlayoutDelay},
	} {
		p.Admitted(tt.dts, tt.now)
		if p.Ready(tt.dts, tt.now); p.Wait(tt.dts, tt.now) != tt.wait {
			t.Errorf("the frame of %v waits %v, want %v", tt.dts, p.Wait(tt.dts, tt.now), tt.wait)
		}
	}
}

func TestPlayoutDelay(t *testing.T) {
	p := playout{Live: true}
	var now time.Duration
	// run plays audio without delay, and video that takes the given time. It returns the last wait of each.
	run := func(length, encoding time.Duration) (audio, video time.Duration) {
		for end := now + length; now < end; now += pacedFrame {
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
		{"audio waits for the encoder", pacedFrame, 200 * ms, 200 * ms, 0},
		{"but not without limit", pacedFrame, 3 * time.Second, maxPlayoutDelay, maxPlayoutDelay - 3*time.Second},
		{"a large excess is skipped", 2*playoutWindow + pacedFrame, 200 * ms, 200 * ms, 0},
		{"a small one drains", 10 * time.Second, 100 * ms, 100 * ms, 0},
	} {
		if a, v := run(tt.length, tt.encoding); a != tt.audio || v != tt.video {
			t.Errorf("%s: audio waits %v and video %v, want %v and %v", tt.name, a, v, tt.audio, tt.video)
		}
	}
}

func TestSlidesKeepTheirTimes(t *testing.T) {
	var line timeline
	slides := &av.Stream{Video: true, Continuous: true}
	for at := time.Duration(0); at < time.Hour; at += 10 * time.Minute {
		if f := line.Place(av.Frame{Stream: slides, DTS: at, PTS: at + 20*time.Minute}, 0); f.DTS != timelineStart+at ||
			f.PTS != f.DTS+20*time.Minute {
			t.Fatalf("the slide of %v is at %v, %v", at, f.DTS, f.PTS)
		}
	}
}

func TestAudioJoinsAtDiscontinuity(t *testing.T) {
	var line timeline
	line.Place(av.Frame{Stream: pacedVideo}, 0)
	line.Place(av.Frame{Stream: pacedVideo, DTS: 3 * time.Second}, 0)
	if a, v := line.Place(av.Frame{Stream: pacedAudio, Discontinuity: true}, 0),
		line.Place(av.Frame{Stream: pacedVideo}, 0); a.DTS != v.DTS {
		t.Errorf("audio is at %v and video at %v", a.DTS, v.DTS)
	}
}

func TestStill(t *testing.T) {
	const s = time.Second
	var still stillVideo
	still.Admitted(5*s, s, 3*s, 0) // the audio is 2 s ahead
	for _, tt := range []struct {
		name                 string
		position, now, until time.Duration
		overdue              bool
	}{
		{"a bundle of audio", 4 * s, pacedFrame, 0, false},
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
