package track

import "maille/relay"

// Demand returns the layers that at least one sink wants.
func (t *Track) Demand() relay.LayerSet { return relay.LayerSet(t.demand.Load()) }

// SetSource sets or replaces the track's source, or removes it if s is nil. The new source is sent the current demand
// immediately. The old source is not notified, so the caller must shut it down.
func (t *Track) SetSource(s relay.Source) {
	t.mu.Lock()
	t.source, t.newSource = s, true
	t.mu.Unlock()
	t.notifySource()
}

// demandLinger is how long, in nanoseconds, a layer stays subscribed at the source after the last sink stops wanting
// it. Users often return to a view that they have just left, and the delay spares them the wait for a keyframe. Newly
// wanted layers are requested immediately.
const demandLinger = 1500 * 1e6

// notifySource calls Source.Demand if the demand has changed. The call is made without holding mu, but by only one
// goroutine at a time, so that the last call always carries the latest demand.
func (t *Track) notifySource() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.notifying {
		return
	}
	t.notifying = true
	defer func() { t.notifying = false }()
	for t.source != nil {
		next := t.nextDemand()
		if !t.newSource && next == t.sentDemand {
			break
		}
		source := t.source
		t.sentDemand, t.newSource = next, false
		t.meter.demand.set(next)
		t.sendDemand(source, next)
	}
}

// sendDemand calls the source with mu released. The caller must hold mu, and holds it again even after a panic.
func (t *Track) sendDemand(source relay.Source, demand relay.LayerSet) {
	t.mu.Unlock()
	defer t.mu.Lock()
	source.Demand(demand)
}

// nextDemand returns the demand to send to the source. Layers are removed only after demandLinger, when Push calls
// notifySource for a later packet. The caller must hold mu.
func (t *Track) nextDemand() relay.LayerSet {
	want := t.Demand()
	if t.newSource || t.closed || t.sentDemand&^want == 0 {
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
	return t.sentDemand | want
}

// Resend asks the source to retransmit packets that Lookup did not find. Regardless of how many sinks call it, each
// missing packet is requested at most once every 50 ms and at most three times in total.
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

// Broken is called by a source that has permanently lost packets of an encoding. If any sink wants the encoding, Broken
// requests a keyframe. A browser would take several seconds longer to request one itself.
func (t *Track) Broken(encoding uint8) {
	if demand := t.Demand(); demand.HasSpatial(encoding) || demand != relay.NoLayers && t.meter.layered.Load() {
		t.keyframe(encoding)
	}
}

func (t *Track) keyframe(spatial uint8) {
	if spatial >= relay.MaxSpatial || t.muted.Load() {
		return
	}
	if source := t.requestKeyframe(spatial, t.now()); source != nil {
		source.Keyframe(spatial)
	}
}

// requestKeyframe records a request. It returns the source if the request must be sent now, and nil otherwise.
func (t *Track) requestKeyframe(spatial uint8, now int64) (source relay.Source) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.source == nil {
		t.budget.remember(spatial)
	} else if t.budget.request(now, spatial, t.keyframeGap(spatial, now)) {
		source = t.source
	}
	t.keyframeDue.Store(t.budget.next())
	return source
}

// keyframeGap returns the minimum average time between keyframes of a layer.
func (t *Track) keyframeGap(spatial uint8, now int64) int64 {
	if now < t.fallbackEnd.Load() {
		return keyframeWindow
	}
	e := &t.encodings[spatial]
	if e.packets.Load() == 0 {
		e = &t.encodings[0] // with SVC, all layers are in encoding 0
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.cost.gap()
}

// keyframeArrived discards any deferred keyframe request for the layer.
func (t *Track) keyframeArrived(spatial uint8) {
	if t.keyframeDue.Load() == never {
		return
	}
	t.mu.Lock()
	t.budget.arrived(spatial)
	t.keyframeDue.Store(t.budget.next())
	t.mu.Unlock()
}

// sendDue sends the deferred keyframe requests that are due.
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
