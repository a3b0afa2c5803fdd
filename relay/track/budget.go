package track

import "maille/relay"

// A keyframe is three to ten times as large as other frames, so every node rate-limits keyframe requests. For each
// spatial layer, a node forwards at most one request per keyframeWindow. It spaces requests further apart if keyframes
// would otherwise use more than keyframeShare of the layer's bitrate. Without these limits, many subscribers with
// packet loss would degrade the quality of all other frames. A request is always forwarded after keyframeMaxInterval,
// which limits how long a new subscriber waits.
const (
	keyframeWindow      = 500 * 1e6  // nanoseconds
	keyframeMaxInterval = 4000 * 1e6 // nanoseconds
	keyframeShare       = 0.25
	keyframeRateWindow  = 2 * 1e9 // nanoseconds over which a layer's bitrate is measured
)

// keyframeCost measures the size of an encoding's keyframes relative to its bitrate.
type keyframeCost struct {
	start     int64   // start of the current measurement, 0 before the first packet
	bytes     int     // bytes in the current measurement
	rate      float64 // bytes per nanosecond in the previous measurement, 0 if there is none
	key       int     // size of the newest keyframe in bytes
	timestamp uint32  // timestamp of the newest keyframe
}

// record accounts for one packet.
func (c *keyframeCost) record(p *relay.Packet) {
	switch span := p.Arrived - c.start; {
	case c.start == 0:
		c.start = p.Arrived
	case span >= keyframeRateWindow:
		c.rate, c.start, c.bytes = float64(c.bytes)/float64(span), p.Arrived, 0
	}
	c.bytes += len(p.Payload)
	switch {
	case p.Keyframe && (c.key == 0 || p.Timestamp != c.timestamp):
		c.key, c.timestamp = len(p.Payload), p.Timestamp
	case c.key > 0 && p.Timestamp == c.timestamp:
		c.key += len(p.Payload)
	}
}

// gap returns the minimum time between keyframes of the encoding, in nanoseconds.
func (c *keyframeCost) gap() int64 {
	if c.rate == 0 {
		return keyframeWindow
	}
	return int64(min(max(float64(c.key)/(keyframeShare*c.rate), keyframeWindow), keyframeMaxInterval))
}

// keyframeBudget decides when to request a keyframe from the source. A request that comes too soon after the previous
// one is deferred, and is discarded if a keyframe arrives in the meantime. Times are in nanoseconds.
type keyframeBudget struct {
	layers [relay.MaxSpatial]struct {
		asked   bool
		at      int64 // time of the last request to the source; valid if asked is true
		window  int64 // minimum time between requests
		pending bool  // a request has been deferred
	}
}

// request reports whether a request for the layer should be sent immediately. gap is the minimum time between the
// layer's keyframes.
func (b *keyframeBudget) request(now int64, spatial uint8, gap int64) bool {
	l := &b.layers[spatial]
	l.window = max(gap, keyframeWindow)
	if l.asked && now-l.at < l.window {
		l.pending = true
		return false
	}
	l.asked, l.at, l.pending = true, now, false
	return true
}

// remember defers a request until the track has a source.
func (b *keyframeBudget) remember(spatial uint8) { b.layers[spatial].pending = true }

// arrived discards the layer's deferred request, because a keyframe has arrived.
func (b *keyframeBudget) arrived(spatial uint8) { b.layers[spatial].pending = false }

// due reports whether a deferred request should be sent now, and if so records it as sent.
func (b *keyframeBudget) due(now int64, spatial uint8) bool {
	l := &b.layers[spatial]
	if !l.pending || l.asked && now-l.at < l.window {
		return false
	}
	l.asked, l.at, l.pending = true, now, false
	return true
}

// next returns the time at which the earliest deferred request is due, or never if there is none.
func (b *keyframeBudget) next() int64 {
	at := int64(never)
	for i := range b.layers {
		switch l := &b.layers[i]; {
		case l.pending && l.asked:
			at = min(at, l.at+l.window)
		case l.pending:
			at = 0
		}
	}
	return at
}
