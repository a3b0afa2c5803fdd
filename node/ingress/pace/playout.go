package pace

import "time"

const (
	// MaxDelay limits how long a frame is held back to wait for the other stream or to absorb jitter.
	MaxDelay = time.Second
	// window is the time for which an early or late frame affects the delay: between one and two windows. It exceeds
	// the interval at which encoders send bundles of audio.
	window = 1500 * time.Millisecond
	// An excess delay below skipThreshold drains at one part in drainRatio, which subscribers do not notice. A larger
	// one would take too long, and is skipped.
	skipThreshold = 300 * time.Millisecond
	drainRatio    = 50
)

// Playout schedules all tracks of an ingress on one clock, so that audio and video leave evenly and in sync, although
// they pass through different encoders.
type Playout struct {
	// Live selects the smallest delay at which recent frames would have been on time. A file is delayed by MaxDelay, in
	// which the participants subscribe, so that they receive its first keyframe and its first word.
	Live bool

	started bool
	// A transit time is the wall-clock time minus a frame's timestamp. earliest holds the lowest on input, and latest
	// the highest on output, for the previous and the current window.
	earliest, latest [2]time.Duration
	windowEnd        time.Duration

	transit   time.Duration // at which frames are sent
	updatedAt time.Duration
}

// Admitted notes that a frame has entered the ingress.
func (p *Playout) Admitted(dts, now time.Duration) {
	transit := now - dts
	if !p.Live {
		if !p.started || transit > p.transit { // the buffer has run empty
			p.started, p.transit = true, transit+MaxDelay
		}
		return
	}
	if !p.started {
		both := [2]time.Duration{transit, transit}
		*p = Playout{
			Live: true, started: true, earliest: both, latest: both,
			windowEnd: now + window, transit: transit, updatedAt: now,
		}
	}
	if now >= p.windowEnd {
		p.earliest, p.latest = [2]time.Duration{p.earliest[1], transit}, [2]time.Duration{p.latest[1], transit}
		p.windowEnd = now + window
	}
	p.earliest[1] = min(p.earliest[1], transit)
}

// Ready notes that a frame can be sent.
func (p *Playout) Ready(pts, now time.Duration) {
	if !p.Live {
		return
	}
	p.latest[1] = max(p.latest[1], now-pts)
	target := min(max(p.latest[0], p.latest[1]), min(p.earliest[0], p.earliest[1])+MaxDelay)
	if p.transit-target > skipThreshold {
		p.transit = target
	}
	p.transit, p.updatedAt = max(target, p.transit-(now-p.updatedAt)/drainRatio), now
}

// Wait returns how long to hold back a frame. It is negative if the frame is late, and limited in case its timestamp is wrong.
func (p *Playout) Wait(pts, now time.Duration) time.Duration {
	return min(pts+p.transit-now, 2*MaxDelay)
}
