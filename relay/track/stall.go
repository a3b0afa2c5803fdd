package track

import "maille/relay"

// A simulcast encoding has stalled once two frames of the lowest encoding have arrived more than stallTimeout
// nanoseconds after its last packet. One frame proves nothing, because lower encodings are sent first.
const stallTimeout = 150 * 1e6

// For fallbackTime nanoseconds after a stall, keyframeShare does not delay requests, because subscribers see frozen video
// until the keyframe of a lower layer arrives. It allows for a round trip to the farthest subscriber's node.
const fallbackTime = 1000 * 1e6

// StallSink is a sink that falls back to another simulcast encoding when its current one stops. The track has to notify
// the sink, because a sink receives only its own encodings and cannot tell a stopped one from a slow source.
type StallSink interface {
	// Stalled is called for each frame of the lowest encoding while an encoding that the sink receives is stalled, for
	// up to one second. running holds the spatial layers that are still being sent.
	Stalled(running relay.LayerSet, now int64)
	// Withdrawn is called when all layers but the remaining ones stop: once if the publisher announces that, and
	// repeatedly, before and briefly after, if a link stops them.
	Withdrawn(remaining relay.LayerSet, now int64)
}

// detectStall is called when a frame of the lowest encoding starts.
func (t *Track) detectStall(now int64) {
	previous := t.lowestFrameAt.Swap(now)
	running, stalled := relay.Spatial(0), false
	for encoding := uint8(1); encoding < relay.MaxSpatial; encoding++ {
		var last int64
		for temporal := range uint8(relay.MaxTemporal) {
			last = max(last, t.seen[encoding*relay.MaxTemporal+temporal].Load())
		}
		switch {
		case last == 0 || now-last > liveTimeout:
		case previous-last > stallTimeout:
			stalled = true
		default:
			running |= relay.Spatial(encoding)
		}
	}
	if stalled {
		t.Stalled(running, now)
	}
}

// Stalled notifies the sinks that receive a spatial layer outside running. A link calls it with what the upstream node
// has detected, because a relayed track may not receive the lowest encoding.
func (t *Track) Stalled(running relay.LayerSet, now int64) {
	t.startFallback(running, now, StallSink.Stalled)
}

// Withdrawn is like Stalled, for layers whose end the publisher or an upstream link has announced.
func (t *Track) Withdrawn(remaining relay.LayerSet, now int64) {
	t.startFallback(remaining, now, StallSink.Withdrawn)
}

func (t *Track) startFallback(running relay.LayerSet, now int64, notify func(StallSink, relay.LayerSet, int64)) {
	t.fallbackEnd.Store(now + fallbackTime)
	t.each(*t.taps.Load(), func(tap *Tap) {
		if sink, ok := tap.sink.(StallSink); ok && relay.LayerSet(tap.gets.Load())&^running != 0 {
			notify(sink, running, now)
		}
	})
}
