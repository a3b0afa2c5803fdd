package bwe

import (
	"cmp"
	"math"
	"testing"
	"time"
)

// publisher sends audio and video through a bottleneck with a 300 ms buffer. Like Chromium behind a full queue, it
// reduces its video rate only when it is given a limit.
type publisher struct {
	Uplink
	now          int64
	rate         float64 // bottleneck rate; this and the next two fields are in bytes per second
	audio, video float64
	crossQueue   float64 // queueing delay added by cross traffic, in nanoseconds
	delays       [2]StreamDelay
	busy         int64 // the bottleneck is busy until this time
}

func newPublisher(audio, video float64) *publisher {
	p := &publisher{now: int64(time.Hour), rate: 20 * mbit, audio: audio, video: video}
	p.run(3 * time.Second)
	return p
}

// run simulates the duration d and returns the longest queueing delay and the lowest limit (infinity if there was
// none).
func (p *publisher) run(d time.Duration) (queue time.Duration, limit float64) {
	const frame = 20e6
	limit = math.Inf(1)
	for end := p.now + int64(d); p.now < end; p.now += frame {
		limit = min(limit, cmp.Or(p.Limit(), limit))
		for i, rate := range []float64{p.audio, min(p.video, cmp.Or(p.Limit(), p.video))} {
			size := rate * frame / 1e9
			if p.busy = max(p.busy, p.now); size == 0 || p.busy-p.now > 300e6 {
				continue
			}
			p.busy += int64(size / p.rate * 1e9)
			at := p.busy + int64(p.crossQueue)
			queue = max(queue, time.Duration(at-p.now))
			timestamp := uint32(p.now/1e6*90) + math.MaxUint32 - 324_400_000 // wraps after 4 s
			p.Packet(at, int(size), i == 0, p.delays[i].Queue(at, timestamp, 90000))
		}
	}
	return queue, limit
}

func TestUplinkQueueIsDrained(t *testing.T) {
	p := newPublisher(.11*mbit, .34*mbit)
	p.rate = .4 * mbit
	p.run(5 * time.Second)
	if queue, limit := p.run(time.Minute); queue > 250*time.Millisecond || limit < .15*mbit {
		t.Errorf("queue up to %v, video limited to %.0f kbit/s", queue, limit*8/1e3)
	}
	p.rate = 20 * mbit
	if p.run(11 * time.Second); p.Limit() != 0 || p.Queue() != 0 {
		t.Errorf("limit %.0f and queue %d on a wide path", p.Limit(), p.Queue())
	}
}

func TestUplinkProbesOnceWhenCongestionEnds(t *testing.T) {
	for congested := 10 * time.Second; congested < 30*time.Second; congested += time.Second {
		p := newPublisher(.11*mbit, 1.4*mbit)
		p.rate, p.video = .4*mbit, .34*mbit
		if p.run(congested); p.TakeProbe() || p.Limit() == 0 {
			t.Errorf("a probe or no limit after %v of congestion", congested)
		}
		p.rate = 20 * mbit
		if p.run(8 * time.Second); !p.TakeProbe() || p.Limit() != 0 {
			t.Errorf("no probe, or a limit of %.0f, 8 s after %v of congestion", p.Limit(), congested)
		}
		if p.run(time.Minute); p.TakeProbe() {
			t.Error("a second probe")
		}
	}
}

func TestUplinkThatAdaptedByItselfProbesWhenThePathWidens(t *testing.T) {
	p := newPublisher(.03*mbit, 1.4*mbit)
	p.rate, p.video = .4*mbit, .5*mbit
	p.run(2 * time.Second)
	p.video = .3 * mbit
	p.run(20 * time.Second)
	p.TakeProbe() // finds no more bandwidth
	if p.run(time.Minute); p.TakeProbe() {
		t.Error("another probe on the narrow path")
	}
	p.rate, p.video = 20*mbit, .45*mbit
	if p.run(2 * time.Second); !p.TakeProbe() {
		t.Error("no probe above the former capacity")
	}
}

func TestUplinkThatKeptItsRateDoesNotProbe(t *testing.T) {
	p := newPublisher(.04*mbit, 1.4*mbit)
	p.rate = 1 * mbit
	p.run(3 * time.Second)
	p.rate = 20 * mbit
	if p.run(time.Minute); p.TakeProbe() {
		t.Error("a probe")
	}
}

// When there is little audio, the browser's own congestion control is sufficient.
func TestUplinkWithLittleAudioIsNotLimited(t *testing.T) {
	p := newPublisher(.04*mbit, 2*mbit)
	p.rate = 1 * mbit
	if _, limit := p.run(10 * time.Second); !math.IsInf(limit, 1) || p.Queue() == 0 {
		t.Errorf("limit %.0f, queue %d", limit, p.Queue())
	}
}

func TestUplinkIgnoresCrossTrafficQueue(t *testing.T) {
	p := newPublisher(.11*mbit, .34*mbit)
	p.crossQueue = 200e6
	p.run(7 * time.Second)
	if _, limit := p.run(time.Minute); !math.IsInf(limit, 1) {
		t.Errorf("video limited to %.0f kbit/s", limit*8/1e3)
	}
}

func TestStreamDelayRestartsAfterPause(t *testing.T) {
	var d StreamDelay
	d.Queue(1e9, 0, 48000)
	if queue := d.Queue(1.1e9, 960, 48000); queue != 80e6 {
		t.Errorf("queue %.0f, want 80 ms", queue)
	}
	if queue := d.Queue(9e9, 1920, 48000); queue != 0 {
		t.Errorf("queue %.0f after a pause in which the timestamps stopped", queue)
	}
}

func TestUplinkOnsetIsBriefAndNeedsACalmPath(t *testing.T) {
	p := newPublisher(.03*mbit, 1.4*mbit)
	for i, step := range []struct {
		rate  float64
		lasts time.Duration
		onset bool
	}{
		{20 * mbit, time.Second, false},
		{.4 * mbit, time.Second, true},
		{.4 * mbit, 4 * time.Second, false},
		{20 * mbit, time.Second, false},
		{.4 * mbit, time.Second, false},
		{20 * mbit, 4 * time.Second, false},
		{.4 * mbit, time.Second, true},
	} {
		p.rate = step.rate
		p.run(step.lasts)
		if got := p.Onset(p.now); got != step.onset {
			t.Errorf("step %d: onset is %t", i, got)
		}
	}
}
