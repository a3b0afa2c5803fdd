// Package playout decides how long a subscriber should buffer a video whose packets need repairs.
//
// libwebrtc leaves retransmitted frames out of its jitter estimate, so without help each repair pauses the video for
// about a round trip. It does not matter on which hop the packet was lost. Times are in nanoseconds.
package playout

const (
	// Limit is the highest delay. With it, a second repair attempt at 100 ms RTT leaves a gap of under 200 ms. More would
	// spoil lip sync: unless a room sets sync_streams, browsers do not delay audio to match, and buffer it for 40 ms.
	Limit = 150e6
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
	frameAt   int64 // when the newest frame started
	lossAt    int64 // when the last loss was repaired; 0 if there was none
	targetAt  int64 // when loss last recurred
	target    int64
	current   int64
	timestamp uint32 // of the newest frame
}

// Frame records the start of a new frame, and returns the delay to send with it.
func (d *Delay) Frame(now int64, timestamp uint32) int64 {
	d.frameAt, d.timestamp = now, timestamp
	if now-d.targetAt > holdTimeout {
		d.target = 0
	}
	d.current = min(max(d.target, d.current-stepDown), d.current+stepUp)
	return max(d.current, Floor)
}

// Repaired records that a packet was retransmitted, or was forwarded late. A single loss does not raise the delay.
func (d *Delay) Repaired(now int64, timestamp uint32) {
	lateness := now - d.frameAt + int64(int32(d.timestamp-timestamp))*1e9/clockRate
	if lateness < minLateness || lateness > maxLateness || now-d.lossAt < burstInterval {
		return
	}
	recurring := d.lossAt != 0 && now-d.lossAt < holdTimeout
	d.lossAt = now
	if recurring {
		d.target, d.targetAt = max(d.target, min(2*lateness, Limit)), now // allows for a second attempt
	}
}
