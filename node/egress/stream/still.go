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

// wakePublisher asks a silent publisher for a first keyframe on every encoding, because it may not have the one that the
// selector asks for.
func (r *Reader) wakePublisher(now int64) {
	if r.builder.frames > 0 || now-r.attachedAt < silenceTimeout || r.track.Live() != relay.NoLayers {
		return
	}
	for encoding := range uint8(relay.MaxSpatial) {
		r.at.Keyframe(encoding)
	}
}

// replayStill reads the stored frame of a screen share that has gone silent, if the Reader has no frame yet or only one
// of a lower encoding.
func (r *Reader) replayStill(now int64) {
	if !r.mayReplay || now-r.attachedAt < stillTimeout || r.track.Live() != relay.NoLayers {
		return
	}
	r.mayReplay, r.replayedAt = false, now
	lowest := 0
	if r.builder.frames > 0 {
		lowest = int(r.builder.encoding) + 1
	}
	for encoding := int(min(r.spatial, relay.MaxSpatial-1)); encoding >= lowest; encoding-- {
		if r.at.ReplayStill(uint8(encoding)) {
			r.choose(r.svc, now) // a selector that has video does not switch to a layer that is silent
			return
		}
	}
}
