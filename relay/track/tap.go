package track

import (
	"slices"
	"sync/atomic"

	"maille/relay"
)

// Tap connects one sink to a track.
type Tap struct {
	track  *Track
	sink   relay.Sink
	queue  Queue         // nil if packets are pushed to the sink directly
	gets   atomic.Uint32 // the relay.LayerSet delivered to the sink: the union of want and observed
	failed atomic.Bool   // the sink has panicked

	want, observed relay.LayerSet // guarded by track.mu, like detached
	detached       bool
}

// Attach adds a sink that wants the given layers. The sink receives packets pushed from now on. Use Replay for earlier
// packets and LastClock for the current clock mappings. If the track is closed, Attach closes the sink.
func (t *Track) Attach(s relay.Sink, want relay.LayerSet) *Tap { return t.AttachVia(nil, s, want) }

// AttachVia is like Attach, but the sink receives its packets, including replayed ones, when q runs their deliveries.
func (t *Track) AttachVia(q Queue, s relay.Sink, want relay.LayerSet) *Tap {
	tap := &Tap{track: t, sink: s, queue: q, want: want}
	tap.gets.Store(uint32(want))
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		s.Close()
		return tap
	}
	taps := append(slices.Clone(*t.taps.Load()), tap)
	t.taps.Store(&taps)
	t.regroup(q)
	t.updateDemand()
	t.mu.Unlock()
	t.notifySource()
	return tap
}

// Detach removes the sink without closing it. A Push or Clock call already in progress on another goroutine may still
// reach the sink. Detach returns false if the sink was already detached, or the track has ended.
func (tap *Tap) Detach() bool {
	t := tap.track
	t.mu.Lock()
	old := *t.taps.Load()
	i := slices.Index(old, tap)
	if i < 0 {
		t.mu.Unlock()
		return false
	}
	taps := slices.Delete(slices.Clone(old), i, i+1)
	t.taps.Store(&taps)
	tap.stop()
	t.regroup(tap.queue)
	t.updateDemand()
	t.mu.Unlock()
	t.notifySource()
	return true
}

// stop withholds the packets that are still queued for the sink. The caller must hold track.mu.
func (tap *Tap) stop() {
	tap.detached = true
	tap.gets.Store(0)
}

// Want replaces the layers that the sink receives, and updates the demand sent to the source.
func (tap *Tap) Want(want relay.LayerSet) {
	if tap.set(want) {
		tap.track.notifySource()
	}
}

// set replaces the wanted layers. If it returns true, the caller must call notifySource.
func (tap *Tap) set(want relay.LayerSet) (changed bool) {
	t := tap.track
	t.mu.Lock()
	defer t.mu.Unlock()
	if tap.want == want || tap.detached {
		return false
	}
	tap.want = want
	tap.gets.Store(uint32(want | tap.observed))
	t.updateDemand()
	return true
}

// Observe sets additional layers that the sink receives whenever they arrive for other sinks. These layers are not
// requested from the source. A sink that forwards only some layers of an encoding observes all of its layers, so that
// it can distinguish lost packets from those it would have dropped anyway.
func (tap *Tap) Observe(observed relay.LayerSet) {
	t := tap.track
	t.mu.Lock()
	defer t.mu.Unlock()
	if tap.observed == observed || tap.detached {
		return
	}
	tap.observed = observed
	tap.gets.Store(uint32(tap.want | observed))
	t.updateDemand()
}

// Keyframe requests a keyframe for a spatial layer. Regardless of how many sinks call it, the source receives at most
// one request per layer every 500 ms.
func (tap *Tap) Keyframe(spatial uint8) { tap.track.keyframe(spatial) }

// Replay pushes an encoding's packets since its last keyframe to this sink, ahead of the next live packet. Only the
// sink's layers are pushed. If any of the packets is not stored, Replay pushes nothing and returns false, and the sink
// needs a new keyframe. Replay and Begin must not be called from a sink's Push method.
func (tap *Tap) Replay(encoding uint8) bool { return tap.replayAt(encoding, tap.track.now()) }

// ReplayStill pushes what Replay would have pushed when the track's last packet arrived, however long ago that was. For
// a publisher that sends only when its video changes, that is the current frame. It pushes nothing if the track has been
// muted since.
func (tap *Tap) ReplayStill(encoding uint8) bool {
	last := int64(0)
	for i := range tap.track.seen {
		last = max(last, tap.track.seen[i].Load())
	}
	return last > tap.track.mutedAt.Load() && tap.replayAt(encoding, last)
}

func (tap *Tap) replayAt(encoding uint8, now int64) bool {
	if encoding >= relay.MaxSpatial {
		return false
	}
	e := &tap.track.encodings[encoding]
	e.deliverMu.Lock()
	defer e.deliverMu.Unlock()
	return tap.replay(e, now)
}

// replay implements Replay. The caller must hold e.deliverMu.
func (tap *Tap) replay(e *encoding, now int64) bool {
	packets := e.sinceKeyframe(now)
	if len(packets) > 0 {
		e.keep(now)
	}
	only := []*Tap{tap}
	for _, p := range packets {
		if tap.gets.Load()&layerOf(p) != 0 {
			tap.track.dispatch(tap.queue, only, p, now)
		}
		p.Release()
	}
	return len(packets) > 0
}

// Begin is like Want followed by Replay for the encodings selected in groups, except that no live packet of those
// encodings can reach the sink before the replayed ones. It first calls ready, while delivery on those encodings is
// blocked. It returns which encodings were replayed.
func (tap *Tap) Begin(want relay.LayerSet, groups [relay.MaxSpatial]bool, ready func()) (pushed [relay.MaxSpatial]bool) {
	pushed, changed := tap.begin(want, groups, ready)
	if changed {
		tap.track.notifySource()
	}
	return pushed
}

func (tap *Tap) begin(want relay.LayerSet, groups [relay.MaxSpatial]bool, ready func()) (pushed [relay.MaxSpatial]bool, changed bool) {
	t := tap.track
	for i := range t.encodings {
		if groups[i] {
			t.encodings[i].deliverMu.Lock()
			defer t.encodings[i].deliverMu.Unlock()
		}
	}
	ready()
	changed = tap.set(want)
	for i := range t.encodings {
		if groups[i] {
			pushed[i] = tap.replay(&t.encodings[i], t.now())
		}
	}
	return pushed, changed
}

// Behind estimates the number of bytes that Replay would push for an encoding. It returns 0 if Replay would push
// nothing.
func (tap *Tap) Behind(encoding uint8) int {
	if encoding >= relay.MaxSpatial {
		return 0
	}
	return tap.track.encodings[encoding].replayBytes(tap.track.now())
}

// updateDemand recomputes the layers that the sinks want, and those that each group receives. The caller must hold mu.
func (t *Track) updateDemand() {
	var union relay.LayerSet
	for _, g := range *t.groups.Load() {
		var gets relay.LayerSet
		for _, tap := range g.taps {
			union, gets = union|tap.want, gets|tap.want|tap.observed
		}
		g.gets.Store(uint32(gets))
	}
	t.demand.Store(uint32(union))
}
