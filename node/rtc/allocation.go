package rtc

import (
	"cmp"
	"slices"

	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/track"
)

const (
	// divideEvery in nanoseconds is how often bandwidth is divided anew while there is enough.
	divideEvery = 1e9
	// A queue of urgentQueue nanoseconds on the path, or a path that carries no more than urgentShare
	// of what it is given, ends layers that are too large at once: they would come too late to be seen.
	urgentQueue = 100e6
	urgentShare = 0.5
	// absentAfter (ns) is how long a layer is requested in vain until it counts as not sent.
	absentAfter = 3e9
	// stableAfter in nanoseconds is how long a larger picture has to last to count as a success.
	stableAfter = 10e9
)

// usualCost in bytes per second of layers that never came: a camera's in 180, 360 and 720 lines.
var usualCost = [relay.MaxSpatial]float64{20_000, 65_000, 220_000}

const (
	// layerStep is what a picture of twice the size costs, roughly.
	layerStep = 3
	// declaredMost bounds what a publisher declares, in usual costs: viewers' paths are probed for it.
	declaredMost = 4
	// declaredOverhead is for what packets take beyond the payload, which publishers do not count.
	declaredOverhead = 1.1
	// calmest bounds how far upper layers are expected below what was declared, when lower ones are.
	calmest = 0.5
)

// temporalShare is what the frames up to a temporal layer are guessed to cost, of the whole picture.
var temporalShare = [relay.MaxTemporal]float64{0.5, 0.75, 1, 1}

type layerCosts struct {
	rates    track.Rates
	known    relay.LayerSet         // layers that rates has
	declared []float64              // see Down.Declared
	absent   [relay.MaxSpatial]bool // requested, and not sent
	svc      bool                   // each layer needs those below it
	wide     bool                   // the path was never too narrow: a guess that is too low is soon corrected
}

// estimate returns the cost of each layer: as measured while the whole layer came, else as declared by the
// publisher, else as usual. A layer that is not sent costs nothing more than the one below it.
func (o *layerCosts) estimate() (out allocate.Rates) {
	for s := range out {
		var below [relay.MaxTemporal]float64
		if s > 0 {
			below = out[s-1]
		}
		all := below[relay.MaxTemporal-1]
		switch {
		case s > 0 && o.missing(s):
			out[s] = below
			continue
		case !o.known.Has(uint8(s), 0):
			full := max(o.guess(s, all), all)
			for t := range out[s] {
				out[s][t] = full * temporalShare[t]
			}
			continue
		}
		sum, expected := 0.0, o.expected(s)
		if o.svc { // that is of all layers up to it
			expected = max(expected-all, 0)
		}
		for t, rate := range o.rates[s] {
			sum += rate
			if t > 0 && !o.known.Has(uint8(s), uint8(t)) && (temporalShare[t] > temporalShare[t-1] || !o.known.Has(uint8(s), uint8(t-1))) {
				sum = max(sum*temporalShare[t]/temporalShare[t-1], expected*temporalShare[t])
			}
			out[s][t] = sum
			if o.svc {
				out[s][t] += below[t]
			}
			out[s][t] = max(out[s][t], below[t])
		}
	}
	return out
}

func (o *layerCosts) missing(s int) bool {
	return o.absent[s] || len(o.declared) > 0 && s >= len(o.declared) && !o.known.HasSpatial(uint8(s))
}

// guess is for a layer that never came: as expected, else from its neighbours, else as usual.
func (o *layerCosts) guess(s int, below float64) float64 {
	rate, usual := o.expected(s), usualCost[s]
	switch {
	case rate > 0 && o.wide:
		return min(rate, usual)
	case rate > 0:
		return rate
	case s > 0 && o.known.Has(uint8(s-1), 0):
		return layerStep * below
	case s+1 < relay.MaxSpatial && o.known.Has(uint8(s+1), 0):
		return min(usual, o.measured(s+1)/layerStep)
	}
	return usual
}

func (o *layerCosts) measured(s int) (rate float64) {
	for _, r := range o.rates[s] {
		rate += r
	}
	return rate
}

// expected is what the publisher declares, or less if the layer below takes less than declared; or 0.
func (o *layerCosts) expected(s int) float64 {
	if s >= len(o.declared) || o.declared[s] <= 0 {
		return 0
	}
	rate := o.declared[s] * declaredOverhead
	if s > 0 && !o.svc && o.known&relay.Spatial(uint8(s-1)) == relay.Spatial(uint8(s-1)) && o.declared[s-1] > 0 {
		rate *= min(max(o.measured(s-1)/(o.declared[s-1]*declaredOverhead), calmest), 1)
	}
	return min(rate, declaredMost*usualCost[s])
}

// allocation is the history of what one subscription was granted; guarded by Subscriber.mu.
type allocation struct {
	class     allocate.Class
	lowered   int64                   // when it last got less
	raised    int64                   // when it last got a larger picture
	failures  int                     // how often that was taken back before stableAfter, in a row
	requested [relay.MaxSpatial]int64 // since when, by spatial layer; 0 if it is not
	absent    [relay.MaxSpatial]bool  // requested in vain
	held      bool                    // as the handler knows it
	telling   bool
}

// findAbsent finds layers that do not come while they are requested and others do.
func (a *allocation) findAbsent(live, requested relay.LayerSet, now int64) {
	for spatial := range a.absent {
		since, comes := &a.requested[spatial], live.HasSpatial(uint8(spatial))
		switch {
		case !requested.HasSpatial(uint8(spatial)):
			*since = 0
		case *since == 0:
			*since = now
		}
		if comes || live != relay.NoLayers && *since != 0 && now-*since > absentAfter {
			a.absent[spatial] = !comes
		}
	}
}

func (a *allocation) changed(before, after allocate.Choice, less bool, now int64) {
	switch {
	case !less && after.On && after.Spatial > before.Spatial:
		a.raised = now
	case less:
		if a.raised != 0 {
			a.failures++
			if now-a.raised > stableAfter {
				a.failures = 0
			}
		}
		a.lowered, a.raised = now, 0
	}
}

// divide runs every reportTick. While there is too little bandwidth it probes for more.
func (p *Peer) divide(now int64) {
	c := &p.path
	sender := c.sender.Load()
	if sender == nil {
		return
	}
	c.mu.Lock()
	sender.Tick(now, c.bytes.Load())
	c.pacer.set(sender.Pace(now))
	c.updateRate(now)
	again := c.dirty.Swap(false) || c.missing > 0 || c.allowed(sender, now) < c.budget || now-c.dividedAt > divideEvery
	c.mu.Unlock()
	if again {
		p.allocate(now)
	}
	p.startProbe(now)
}

func (p *Peer) allocate(now int64) {
	c := &p.path
	sender := c.sender.Load()
	if sender == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	subs := slices.DeleteFunc(p.subscribers(), func(s *Subscriber) bool { return s.down.Kind != relay.Video })
	slices.SortFunc(subs, func(a, b *Subscriber) int { return cmp.Compare(a.nth, b.nth) })
	before := c.budget
	c.budget, c.dividedAt, c.wide = c.allowed(sender, now), now, !sender.Narrow()
	abrupt := sender.Queue() > urgentQueue || c.budget < c.spent*urgentShare
	c.tracks, c.out = c.tracks[:0], c.out[:0]
	wanting := subs[:0]
	for _, s := range subs {
		if t, ok := s.wanted(now); ok {
			wanting = append(wanting, s)
			c.tracks, c.out = append(c.tracks, t), append(c.out, allocate.Choice{})
		}
	}
	// Each layer switch costs a keyframe, so the layers on the way are skipped while probes climb.
	demand := allocate.Demand(c.tracks)
	climbing := sender.Climbing(now) && c.budget < demand
	if climbing {
		c.budget = min(c.budget, before)
	}
	c.spent, c.missing = c.allocator.Divide(now, c.budget, c.tracks, c.out)
	if climbing && c.missing > 0 {
		c.missing = demand
	}
	c.short.Store(c.missing > 0)
	for i, s := range wanting {
		choice := c.out[i]
		if choice == c.tracks[i].Want {
			choice = everything // the client may ask for more until next time
		}
		s.grant(choice, abrupt, sender.Silent(), now)
	}
}

// wanted describes the subscription to the allocator, false when the client wants nothing of it.
func (s *Subscriber) wanted(now int64) (allocate.Track, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, a := &s.out, &s.allocation
	switch {
	case s.ended:
		return allocate.Track{}, false
	case f.wish.Paused:
		if s.peer.path.short.Load() {
			f.granted = allocate.Choice{On: true} // the lowest layer for a start
			s.tellHeld()
		}
		return allocate.Track{}, false
	}
	a.findAbsent(s.track.Live(), s.demanded, now)
	costs := layerCosts{declared: s.down.Declared, absent: a.absent, svc: f.nested(), wide: s.peer.path.wide}
	costs.rates, costs.known = s.track.Rates()
	return allocate.Track{
		Class: a.class, Want: allocate.Choice{On: true, Spatial: f.wish.Spatial, Temporal: f.wish.Temporal}, Has: f.granted,
		Lowered: a.lowered, Tries: a.failures, Keep: s.down.Keep, Rates: costs.estimate(),
	}, true
}

// grant applies a choice. One that is made while the client is silent does not delay the return of a layer.
func (s *Subscriber) grant(choice allocate.Choice, abrupt, silent bool, now int64) {
	s.mu.Lock()
	old, before := s.out.granted, s.out.want
	if choice == old || s.ended {
		s.mu.Unlock()
		return
	}
	if abrupt && s.out.svc && !s.out.nested() && s.out.spatial() > int(choice.Spatial) {
		// A K-SVC key picture contains all lower layers. Only the smallest passes a full queue without a freeze.
		choice.Spatial = 0
	}
	s.out.grant(choice, abrupt, now)
	w := s.out.want
	if abrupt && s.out.spatial() < 0 {
		s.peer.path.pacer.forget(s) // it would come too late, and before what follows
	}
	if !silent {
		s.allocation.changed(old, choice, w.Paused || w.Spatial < before.Spatial || w.Temporal < before.Temporal, now)
	}
	s.tellHeld()
	s.mu.Unlock()
	s.refresh()
}

// tellHeld tells the handler whether the video is held back now. The caller holds mu.
func (s *Subscriber) tellHeld() {
	a := &s.allocation
	if a.held == !s.out.granted.On || a.telling {
		return
	}
	a.telling = true
	s.peer.post(func() {
		s.mu.Lock()
		held := !s.out.granted.On
		changed := held != a.held && !s.ended
		a.held, a.telling = held, false
		s.mu.Unlock()
		if changed {
			s.peer.h.Stream(s.down.Sid, held)
		}
	})
}

// Rank sets what the video is, for when there is not enough bandwidth for all.
func (s *Subscriber) Rank(c allocate.Class) {
	s.mu.Lock()
	changed := s.allocation.class != c
	s.allocation.class = c
	s.mu.Unlock()
	if changed {
		s.peer.path.dirty.Store(true)
	}
}
