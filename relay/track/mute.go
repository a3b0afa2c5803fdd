package track

import (
	"time"

	"maille/relay"
)

// A muted publisher may keep sending media. It usually sends black frames, but a malicious client could send anything.
// The track on the publisher's node drops it, before it is stored or sent over a link.

// Mute(true) makes a track drop all packets. Mute(false) unmutes the track and requests keyframes, and each video
// encoding resumes at its next keyframe. A muted track does not forward keyframe requests. Muting does not change the
// demand, because the publisher would then need an extra round trip to resume.
func (t *Track) Mute(muted bool) {
	if muted {
		t.mutedAt.Store(t.now())
	}
	changed := t.muted.Swap(muted) != muted
	if muted {
		t.discardHeld()
	}
	if !changed || muted || t.kind == relay.Audio {
		return
	}
	demand := t.Demand()
	for spatial := range uint8(relay.MaxSpatial) {
		if demand.HasSpatial(spatial) {
			t.keyframe(spatial)
		}
	}
}

// unmuteGuard is how long after an unmute retransmissions of the muted audio are dropped. Clients keep packets for less.
const unmuteGuard = int64(5 * time.Second)

// dropsMuted reports whether p must be dropped because of Mute. The caller must hold e.deliverMu.
func (t *Track) dropsMuted(e *encoding, p *relay.Packet) bool {
	if t.muted.Load() {
		e.muted = true
		return true
	}
	if !e.muted {
		return p.Arrived < e.guardUntil && int16(p.Seq-e.unmutedSeq) < 0
	}
	if t.kind == relay.Audio {
		e.unmutedSeq, e.guardUntil = p.Seq, p.Arrived+unmuteGuard
	} else if !p.Keyframe || !p.FrameStart {
		return true // a decoder needs the keyframe first
	}
	e.muted = false
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ring != nil {
		if newest, ok := e.ring.Newest(); ok {
			p.Omitted = p.Seq - newest - 1
		}
	}
	return false
}

// dropMuted counts a dropped packet. If the track is no longer muted, it repeats the keyframe
// request.
func (t *Track) dropMuted(p *relay.Packet) {
	t.drops.Add(relay.DropMuted)
	if t.kind == relay.Video && t.Demand().HasSpatial(p.Encoding) {
		t.keyframe(p.Encoding)
	}
}
