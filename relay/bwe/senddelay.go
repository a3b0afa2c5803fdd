package bwe

import "math"

const (
	// A send time counts 2^18 units per second in 24 bits, so it wraps after 64 s.
	sendTimeUnits = 1 << 18
	// After a pause of sendTimeAmbiguous nanoseconds, it is unclear whether the send time has wrapped.
	sendTimeAmbiguous = 20e9
	// sendDelayTTL is how long a measurement is valid, in nanoseconds. A static screen sends one frame per second.
	sendDelayTTL = 1500e6
)

// SendDelay measures the queue on a publisher's uplink from the send times in its packets (abs-send-time).
//
// StreamDelay also counts delay within the publisher. On a busy machine, video is encoded late, and dropped audio
// samples set the audio's timestamps back for good. A rate limit would then only make video wait in the publisher's
// pacer, which looks like more congestion. The zero value is ready to use.
type SendDelay struct {
	base     minWindow
	arrived  int64
	sendTime uint32
	elapsed  int64   // since the first packet, in units of the send time
	queue    float64 // of the latest packet, in nanoseconds
}

// Packet records a packet's send time.
func (d *SendDelay) Packet(now int64, sendTime uint32) {
	if d.arrived == 0 || now-d.arrived > sendTimeAmbiguous {
		*d = SendDelay{sendTime: sendTime}
	}
	d.elapsed += int64(int32((sendTime-d.sendTime)<<8) >> 8) // sign-extends 24 bits
	d.arrived, d.sendTime = now, sendTime
	delay := now - int64(float64(d.elapsed)/sendTimeUnits*1e9)
	d.queue = float64(delay - d.base.add(now, delay))
}

// Bound returns an upper bound on the queueing delay in nanoseconds, or infinity without a recent send time.
func (d *SendDelay) Bound(now int64) float64 {
	if d.arrived == 0 || now-d.arrived > sendDelayTTL {
		return math.Inf(1)
	}
	return d.queue
}
