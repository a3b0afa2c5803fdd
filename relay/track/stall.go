package track

import "maille/relay"

// stallAfter is the pause in nanoseconds after which a simulcast encoding may have stopped.
const stallAfter = 150 * 1e6

// StallSink is a sink that falls back to another simulcast encoding when its own stops. It then gets
// no packets that would tell it the time.
type StallSink interface {
	// Stalled is called at each frame of the lowest encoding while one that the sink gets is
	// silent, for up to a second.
	Stalled(now int64)
}

// notifyStalled calls the sinks of upper encodings that have recently fallen silent.
func (t *Track) notifyStalled(now int64) {
	var stalled relay.LayerSet
	for encoding := uint8(1); encoding < relay.MaxSpatial; encoding++ {
		var last int64
		for temporal := range uint8(relay.MaxTemporal) {
			last = max(last, t.seen[encoding*relay.MaxTemporal+temporal].Load())
		}
		if last != 0 && now-last > stallAfter && now-last <= liveFor {
			stalled |= relay.Spatial(encoding)
		}
	}
	if stalled == relay.NoLayers {
		return
	}
	for _, tap := range *t.taps.Load() {
		if sink, ok := tap.sink.(StallSink); ok && relay.LayerSet(tap.gets.Load())&stalled != 0 {
			sink.Stalled(now)
		}
	}
}
