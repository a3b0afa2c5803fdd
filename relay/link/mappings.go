package link

import (
	"math"
	"time"

	"maille/relay"
)

// A publisher reports each encoding's RTP-to-NTP mapping every second, and nearly always confirms the previous one. In
// a meeting of 150 cameras, that is half as many messages as a link carries media packets.
const (
	// A mapping that differs from the last forwarded one by at most mappingTolerance, far less than lip sync needs, is
	// forwarded only after mappingInterval. Nodes extrapolate from a mapping for a minute.
	mappingTolerance = 5 * time.Millisecond
	mappingInterval  = int64(5 * time.Second)
)

// forwardedMappings holds the last mapping of each encoding that was forwarded when it arrived.
type forwardedMappings [relay.MaxSpatial]relay.Clock

// admit reports whether the peer needs a new mapping, and if so records it. rate is the RTP clock rate in Hz.
func (m *forwardedMappings) admit(c relay.Clock, rate uint32) bool {
	last := &m[c.Spatial]
	ntpSeconds, rtpSeconds := float64(int64(c.NTP-last.NTP))/(1<<32), float64(int32(c.RTP-last.RTP))/float64(rate)
	confirms := last.NTP != 0 && math.Abs(ntpSeconds-rtpSeconds) <= mappingTolerance.Seconds()
	if confirms && c.Arrived-last.Arrived < mappingInterval {
		return false
	}
	*last = c
	return true
}
