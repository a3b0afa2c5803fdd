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
	// keyframeShare applies only after keyframeBurst requests in a row. A request usually means frozen video, and a
	// publisher whose bandwidth drops needs several just when its keyframes are largest relative to its bitrate.
	keyframeBurst = 3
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

// gap returns the minimum average time between keyframes of the encoding, in nanoseconds.
func (c *keyframeCost) gap() int64 {
	if c.rate == 0 {
		return keyframeWindow
	}
	return int64(min(max(float64(c.key)/(keyframeShare*c.rate), keyframeWindow), keyframeMaxInterval))
}

// keyframeBudget decides when to request a keyframe from the source. A request that comes too soon after the previous
// one is deferred, and is discarded if a keyframe arrives in the meantime. Times are in nanoseconds.
type keyframeBudget struct {
	layers [relay.MaxSpatial]layerBudget
}

// layerBudget is a token bucket that holds keyframeBurst requests, and regains one per gap.
type layerBudget struct {
	earliest int64   // end of the last request's keyframeWindow
	at       int64   // time of the last request to the source
	spent    float64 // requests missing from the bucket at that time
	gap      int64
	pending  bool // a request has been deferred
}

// allowedAt returns when the next request may be sent.
func (l *layerBudget) allowedAt() int64 {
	return max(l.earliest, l.at+int64((l.spent+1-keyframeBurst)*float64(l.gap)))
}

// request reports whether a request for the layer should be sent immediately. gap is the minimum average time between
// the layer's keyframes.
func (b *keyframeBudget) request(now int64, spatial uint8, gap int64) bool {
	l := &b.layers[spatial]
	l.gap, l.pending = gap, true
	return b.due(now, spatial)
}

// remember defers a request until the track has a source.
func (b *keyframeBudget) remember(spatial uint8) { b.layers[spatial].pending = true }

// arrived discards the layer's deferred request, because a keyframe has arrived.
func (b *keyframeBudget) arrived(spatial uint8) { b.layers[spatial].pending = false }

// due reports whether a deferred request should be sent now, and if so records it as sent.
func (b *keyframeBudget) due(now int64, spatial uint8) bool {
	l := &b.layers[spatial]
	if !l.pending || now < l.allowedAt() {
		return false
	}
	l.spent = 1 + max(0, l.spent-float64(now-l.at)/float64(max(l.gap, keyframeWindow)))
	l.at, l.earliest, l.pending = now, now+keyframeWindow, false
	return true
}

// next returns the time at which the earliest deferred request is due, or never if there is none.
func (b *keyframeBudget) next() int64 {
	at := int64(never)
	for i := range b.layers {
		if l := &b.layers[i]; l.pending {
			at = min(at, l.allowedAt())
		}
	}
	return at
}
