package stream

import "maille/relay"

const (
	// silenceTimeout is how long a video track may send nothing before all of its encodings are asked for a keyframe, in
	// nanoseconds. It allows for a track that is still being subscribed to on another node.
	silenceTimeout = 500 * 1e6
	// stillTimeout is how long a screen share has to answer those requests before its last stored frame is used, in
	// nanoseconds. Sources that capture only on change, such as a canvas, never answer.
	stillTimeout = 2 * 1e9
)

// startStill gets a first frame from a publisher that sends nothing because its video does not change.
func (r *Reader) startStill(now int64) {
	if r.builder.frames > 0 || now-r.attachedAt < silenceTimeout || r.track.Live() != relay.NoLayers {
		return
	}
	for encoding := range uint8(relay.MaxSpatial) { // the publisher may not have the encoding that the selector asks for
		r.at.Keyframe(encoding)
	}
	if !r.mayReplay || now-r.attachedAt < stillTimeout {
		return
	}
	r.mayReplay, r.replayedAt = false, now
	for encoding := int(min(r.spatial, relay.MaxSpatial-1)); encoding >= 0; encoding-- {
		if r.at.ReplayStill(uint8(encoding)) {
			return
		}
	}
}
