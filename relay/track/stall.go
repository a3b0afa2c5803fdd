package track

import "maille/relay"

// stallTimeout is the gap in nanoseconds after which a simulcast encoding is suspected of having stopped.
const stallTimeout = 150 * 1e6

// StallSink is a sink that falls back to another simulcast encoding when its current one stops. The track has to notify
// the sink, because a sink that receives no packets is never called and cannot detect the timeout itself.
type StallSink interface {
	// Stalled is called for each frame of the lowest encoding while an encoding that the sink receives is stalled, for
	// up to one second.
	Stalled(now int64)
}

// notifyStalled notifies the sinks whose upper simulcast encodings have recently stalled.
func (t *Track) notifyStalled(now int64) {
	var stalled relay.LayerSet
	for encoding := uint8(1); encoding < relay.MaxSpatial; encoding++ {
		var last int64
		for temporal := range uint8(relay.MaxTemporal) {
			last = max(last, t.seen[encoding*relay.MaxTemporal+temporal].Load())
		}
		if last != 0 && now-last > stallTimeout && now-last <= liveTimeout {
			stalled |= relay.Spatial(encoding)
		}
	}
	if stalled == relay.NoLayers {
		return
	}
	t.each(*t.taps.Load(), func(tap *Tap) {
		if sink, ok := tap.sink.(StallSink); ok && relay.LayerSet(tap.gets.Load())&stalled != 0 {
			sink.Stalled(now)
		}
	})
}
