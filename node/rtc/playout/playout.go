// Package playout decides how long a subscriber should buffer a video whose packets need repairs.
//
// libwebrtc leaves retransmitted frames out of its jitter estimate, so without help each repair pauses the video for
// about a round trip. It does not matter on which hop the packet was lost. Times are in nanoseconds.
package playout

import "math"

const (
	// Limit is the usual maximum. With it, a second repair attempt at 100 ms RTT leaves a gap of under 200 ms. More
	// would spoil lip sync: unless a room sets sync_streams, browsers do not delay audio to match, and buffer it for 40
	// ms.
	Limit = 150e6
	// Under heavy loss, fluid video matters more than lip sync. The delay then follows the slowest repair, up to
	// HeavyLimit, which covers two more attempts.
	HeavyLimit = 320e6
	// Loss is heavy while the video has waited for repairs for heavyWait within about waitWindow.
	heavyWait, waitWindow = 500e6, 2e9
	// Floor is the lowest delay that is requested. It equals libwebrtc's render delay, so it adds no latency. A minimum
	// of 0 would select Chromium's low-latency renderer.
	Floor = 10e6
	// A repair that takes less than minLateness is not visible. One that takes more than maxLateness follows an outage,
	// which no buffer hides.
	minLateness, maxLateness = 60e6, 1e9
	// Repairs less than burstInterval apart count as one loss.
	burstInterval = 100e6
	// holdTimeout is how long a loss is remembered. At 1% loss, even a thumbnail loses packets more often.
	holdTimeout = 10e9
	// The delay changes by at most these steps per frame, because a client applies a change immediately: it would
	// freeze, or skip frames.
	stepUp, stepDown = 40e6, 5e6

	clockRate = 90_000 // Hz, for all video codecs
)

// Delay is the minimum playout delay of one video subscription. The zero value is ready to use.
type Delay struct {
	frameAt      int64   // when the newest frame started
	lossAt       int64   // when the last loss was repaired; 0 if there was none
	repairAt     int64   // when the last packet was repaired
	waited       float64 // for repairs; decays with the time constant waitWindow
	usual, heavy peak
	current      int64
	timestamp    uint32 // of the newest frame
}

// peak is a maximum that expires holdTimeout after its last sample.
type peak struct{ value, at int64 }

func (p *peak) add(now, value int64) { p.value, p.at = max(p.get(now), value), now }

func (p *peak) get(now int64) int64 {
	if now-p.at > holdTimeout {
		return 0
	}
	return p.value
}

// Frame records the start of a new frame, and returns the delay to send with it.
func (d *Delay) Frame(now int64, timestamp uint32) int64 {
	d.frameAt, d.timestamp = now, timestamp
	d.current = min(max(d.usual.get(now), d.heavy.get(now), d.current-stepDown), d.current+stepUp)
	return max(d.current, Floor)
}

// Repaired records that a packet was retransmitted, or was forwarded late. A single loss does not raise the delay.
func (d *Delay) Repaired(now int64, timestamp uint32) {
	lateness := now - d.frameAt + int64(int32(d.timestamp-timestamp))*1e9/clockRate
	if lateness < minLateness || lateness > maxLateness {
		return
	}
	elapsed := now - d.repairAt
	// Waits overlap, so each counts for at most the elapsed time.
	d.waited = d.waited*math.Exp(-float64(elapsed)/waitWindow) + float64(min(lateness, elapsed, HeavyLimit))
	d.repairAt = now
	if d.waited >= heavyWait && lateness > Limit {
		d.heavy.add(now, min(lateness, HeavyLimit))
	}
	if now-d.lossAt < burstInterval {
		return
	}
	recurring := d.lossAt != 0 && now-d.lossAt < holdTimeout
	d.lossAt = now
	if recurring {
		d.usual.add(now, min(2*lateness, Limit)) // allows for a second attempt
	}
}
