package track

import "maille/relay"

// Demand returns the layers that at least one sink wants.
func (t *Track) Demand() relay.LayerSet { return relay.LayerSet(t.demand.Load()) }

// SetSource sets or replaces the source of the track; nil removes it. The new source gets the
// demand at once. The caller must end the old source, which gets no call.
func (t *Track) SetSource(s relay.Source) {
	t.mu.Lock()
	t.source, t.fresh = s, true
	t.mu.Unlock()
	t.tellSource()
}

// demandLinger is how long the source is still asked for a layer that no sink wants any more, in
// nanoseconds. People often return to a view that they have just left, and then need no
// keyframe. A layer that a sink begins to want is requested at once.
const demandLinger = 1500 * 1e6

// tellSource calls Source.Demand if the demand has changed. It does so without mu, but in one
// goroutine at a time, so that the last call has the newest demand.
func (t *Track) tellSource() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.telling {
		return
	}
	t.telling = true
	for t.source != nil {
		next := t.nextDemand()
		if !t.fresh && next == t.told {
			break
		}
		source := t.source
		t.told, t.fresh = next, false
		t.meter.demand.set(next)
		t.mu.Unlock()
		source.Demand(next)
		t.mu.Lock()
	}
	t.telling = false
}

// nextDemand returns the demand for the source; the caller holds mu. Layers are removed only
// after demandLinger, when Push calls tellSource for the next packet.
func (t *Track) nextDemand() relay.LayerSet {
	want := t.Demand()
	if t.fresh || t.closed || t.told&^want == 0 {
		t.lowerAt.Store(never)
		return want
	}
	now := t.now()
	if at := t.lowerAt.Load(); at == never {
		t.lowerAt.Store(now + demandLinger)
	} else if now >= at {
		t.lowerAt.Store(never)
		return want
	}
	return t.told | want
}

// Resend asks the source for packets that Lookup did not find. However many sinks call it, each
// missing packet is requested at most once in 50 ms and three times in all.
func (t *Track) Resend(encoding uint8, seqs []uint16) {
	if encoding >= relay.MaxSpatial {
		return
	}
	missing := t.encodings[encoding].misses(t.now(), seqs)
	if len(missing) == 0 {
		return
	}
	if source := t.current(); source != nil {
		source.Resend(encoding, missing)
	}
}

// Broken is for a source that has lost packets of an encoding for good. It asks for a keyframe if a
// sink wants the encoding, seconds before a browser would.
func (t *Track) Broken(encoding uint8) {
	if demand := t.Demand(); demand.HasSpatial(encoding) || demand != relay.NoLayers && t.meter.layered.Load() {
		t.keyframe(encoding)
	}
}

func (t *Track) keyframe(spatial uint8) {
	if spatial >= relay.MaxSpatial || t.muted.Load() {
		return
	}
	now := t.now()
	t.mu.Lock()
	source := t.source
	if source == nil {
		t.budget.remember(spatial)
	}
	send := source != nil && t.budget.request(now, spatial, t.keyframeGap(spatial))
	t.keyframeDue.Store(t.budget.next())
	t.mu.Unlock()
	if send {
		source.Keyframe(spatial)
	}
}

// keyframeGap is the least time between two keyframes of a layer.
func (t *Track) keyframeGap(spatial uint8) int64 {
	e := &t.encodings[spatial]
	if e.packets.Load() == 0 {
		e = &t.encodings[0] // SVC: all layers in one stream
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.cost.gap()
}

// keyframeArrived drops delayed requests for a keyframe of the layer.
func (t *Track) keyframeArrived(spatial uint8) {
	if t.keyframeDue.Load() == never {
		return
	}
	t.mu.Lock()
	t.budget.arrived(spatial)
	t.keyframeDue.Store(t.budget.next())
	t.mu.Unlock()
}

// sendDue sends the delayed keyframe requests that are due.
func (t *Track) sendDue(now int64) {
	var due [relay.MaxSpatial]bool
	t.mu.Lock()
	for spatial := range due {
		due[spatial] = t.budget.due(now, uint8(spatial))
	}
	t.keyframeDue.Store(t.budget.next())
	source := t.source
	t.mu.Unlock()
	if source == nil {
		return
	}
	for spatial, yes := range due {
		if yes {
			source.Keyframe(uint8(spatial))
		}
	}
}

func (t *Track) current() relay.Source {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.source
}
