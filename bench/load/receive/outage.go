package receive

import "time"

// outage measures how long a subscriber that has lost its connection receives nothing. That time is an audio gap, which
// no single track reveals if the speaker changes meanwhile. It is measured only while a video is displayed, because
// otherwise it cannot be distinguished from silence.
type outage struct {
	open         bool // the connection was lost after lastPacketAt
	lastPacketAt int64
	longest      time.Duration
}

func (o *outage) packet(at int64) {
	if o.open {
		o.longest = max(o.longest, time.Duration(at-o.lastPacketAt))
	}
	o.open, o.lastPacketAt = false, max(o.lastPacketAt, at)
}
