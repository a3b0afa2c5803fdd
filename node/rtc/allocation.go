package rtc

import (
	"cmp"
	"slices"

	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/track"
)

const (
	// allocateInterval is how often bandwidth is reallocated while the link has enough for all videos, in nanoseconds.
	allocateInterval = 1e9
	// Layers that exceed the budget are stopped immediately if the queueing delay exceeds urgentQueue nanoseconds, or
	// if the budget falls below urgentShare of the allocated rate. Their frames would arrive too late to be displayed.
	urgentQueue = 100e6
	urgentShare = 0.5
	// absentTimeout is how long a requested layer may fail to arrive before it is considered absent, in nanoseconds.
	absentTimeout = 3e9
	// stableDuration is how long an upgrade to a higher spatial layer must last to count as a success, in nanoseconds.
	stableDuration = 10e9
)

// defaultCost is the assumed bitrate, in bytes per second, of layers that have not been received yet. The values are
// typical of a camera at 180p, 360p and 720p.
var defaultCost = [relay.MaxSpatial]float64{20_000, 65_000, 220_000}

const (
	// layerStep is the approximate factor by which the bitrate grows when the resolution doubles.
	layerStep = 3
	// narrowLayerStep is the factor between layers that are closer together, such as 360p and 540p.
	narrowLayerStep = 2
	// maxDeclaredFactor caps a publisher's declared bitrate at this multiple of defaultCost. The cap is needed because
	// the node probes each subscriber's link at the declared bitrate.
	maxDeclaredFactor = 4
	// declaredOverhead accounts for packet headers, which publishers do not include in declared bitrates.
	declaredOverhead = 1.1
	// When a lower layer uses less than its declared bitrate, the estimate for the layer above it is scaled down too,
	// but not below minDeclaredShare of its declared bitrate.
	minDeclaredShare = 0.5
)

// temporalShare is the assumed share of a spatial layer's bitrate that is used by the frames up to each temporal layer.
var temporalShare = [relay.MaxTemporal]float64{0.5, 0.75, 1, 1}

type layerCosts struct {
	rates       track.Rates
	known       relay.LayerSet         // layers that have a measurement in rates
	declared    []float64              // see Down.Declared
	absent      [relay.MaxSpatial]bool // requested, but not sent by the publisher
	svc         bool                   // each layer depends on the layers below it
	uncongested bool                   // no congestion so far, so guess may estimate low and be corrected soon
}

// estimate returns the bitrate of each layer. It prefers a measurement of the complete layer, then the publisher's
// declared bitrate, then the default. A layer that is not sent costs the same as the one below it.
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
		if o.svc { // the declared bitrate includes all lower layers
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

// ignoreBursts caps each simulcast layer at its declared bitrate, or at its long-term average if that is higher. A
// screen's encoder exceeds its limit while a page scrolls, and then skips frames to make up for it. A downgrade would
// come after the burst, and its keyframe would blur the text for every subscriber.
func (o *layerCosts) ignoreBursts(means track.Rates) {
	for s, declared := range o.declared[:min(len(o.declared), relay.MaxSpatial)] {
		limit, measured := max(declared*declaredOverhead, total(means[s])), o.measured(s)
		if declared <= 0 || measured <= limit {
			continue
		}
		for t := range o.rates[s] {
			o.rates[s][t] *= limit / measured
		}
	}
}

func (o *layerCosts) missing(s int) bool {
	return o.absent[s] || len(o.declared) > 0 && s >= len(o.declared) && !o.known.HasSpatial(uint8(s))
}

// guess estimates the bitrate of a layer that has not been received yet. It prefers the declared bitrate, then an
// extrapolation from a neighbouring layer, then the default.
func (o *layerCosts) guess(s int, below float64) float64 {
	rate, fallback := o.expected(s), defaultCost[s]
	switch {
	case rate > 0 && o.uncongested:
		return min(rate, fallback)
	case rate > 0:
		return rate
	case s > 0 && o.known.Has(uint8(s-1), 0):
		return layerStep * below
	case s+1 < relay.MaxSpatial && o.known.Has(uint8(s+1), 0):
		// A low guess would keep the path congested until the layer is measured, which takes up to three seconds.
		return min(fallback, o.measured(s+1)/narrowLayerStep)
	}
	return fallback
}

func (o *layerCosts) measured(s int) float64 { return total(o.rates[s]) }

func total(temporal [relay.MaxTemporal]float64) (rate float64) {
	for _, r := range temporal {
		rate += r
	}
	return rate
}

// expected returns the declared bitrate of a layer, scaled down if the layer below uses less than it declared. It
// returns 0 if nothing was declared.
func (o *layerCosts) expected(s int) float64 {
	if s >= len(o.declared) || o.declared[s] <= 0 {
		return 0
	}
	rate := o.declared[s] * declaredOverhead
	if s > 0 && !o.svc && o.known&relay.Spatial(uint8(s-1)) == relay.Spatial(uint8(s-1)) && o.declared[s-1] > 0 {
		rate *= min(max(o.measured(s-1)/(o.declared[s-1]*declaredOverhead), minDeclaredShare), 1)
	}
	return min(rate, maxDeclaredFactor*defaultCost[s])
}

// allocation is the bandwidth allocation history of one subscription. It is guarded by Subscriber.mu.
type allocation struct {
	lowered   int64                   // time of the last downgrade
	raised    int64                   // time of the last spatial upgrade
	failures  int                     // consecutive upgrades reverted within stableDuration
	requested [relay.MaxSpatial]int64 // when each layer was first requested; 0 if not requested
	absent    [relay.MaxSpatial]bool  // requested, but not received
	held      bool                    // the state last reported to the handler
	notifying bool
	class     allocate.Class
}

// findAbsent marks requested layers as absent if they do not arrive while other layers do.
func (a *allocation) findAbsent(live, requested relay.LayerSet, now int64) {
	for spatial := range a.absent {
		since, arriving := &a.requested[spatial], live.HasSpatial(uint8(spatial))
		switch {
		case !requested.HasSpatial(uint8(spatial)):
			*since = 0
		case *since == 0:
			*since = now
		}
		if arriving || live != relay.NoLayers && *since != 0 && now-*since > absentTimeout {
			a.absent[spatial] = !arriving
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
			if now-a.raised > stableDuration {
				a.failures = 0
			}
		}
		a.lowered, a.raised = now, 0
	}
}

// updateAllocation runs every reportTick. It reallocates bandwidth when needed, and probes for more bandwidth while any
// video gets less than requested.
func (c *pathToClient) updateAllocation(now int64) {
	sender := c.sender.Load()
	if sender == nil {
		return
	}
	var again bool
	locked(&c.mu, func() {
		sender.Tick(now, c.bytes.Load())
		c.checkpoint.Tick(sender, now, c.peer.engine.shedding())
		c.pacer.set(sender.Pace(now))
		c.updateRate(now)
		again = c.dirty.Swap(false) || c.missing > 0 || c.allowed(sender, now) < c.budget || now-c.allocatedAt > allocateInterval
	})
	if again {
		c.allocate(now)
	}
	c.startProbe(now)
}

func (c *pathToClient) allocate(now int64) {
	sender := c.sender.Load()
	if sender == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	awake := c.peer.awake.snapshot()
	defer awake.release()
	subs := slices.DeleteFunc(awake.subs, func(s *Subscriber) bool { return s.down.Kind != relay.Video })
	slices.SortFunc(subs, func(a, b *Subscriber) int { return cmp.Compare(a.nth, b.nth) })
	before := c.budget
	c.budget, c.allocatedAt, c.uncongested = c.allowed(sender, now), now, !sender.Narrow()
	abrupt := sender.Queue() > urgentQueue || c.budget < c.spent*urgentShare
	c.tracks, c.out = c.tracks[:0], c.out[:0]
	wanting := subs[:0]
	for _, s := range subs {
		if t, ok := s.allocatorTrack(now); ok {
			wanting = append(wanting, s)
			c.tracks, c.out = append(c.tracks, t), append(c.out, allocate.Choice{})
		}
	}
	c.oneVideo.Store(len(wanting) == 1)
	// Each layer switch costs a keyframe, so intermediate layers are skipped while probes keep raising the estimate.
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
			choice = allLayers // lift the limit, in case the client requests a higher layer before the next allocation
		}
		s.grant(choice, abrupt, sender.Silent() || c.peer.engine.shedding(), now)
	}
}

// allocatorTrack describes the subscription to the allocator. It returns false if the subscription is paused or has
// ended.
func (s *Subscriber) allocatorTrack(now int64) (allocate.Track, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, a := &s.out, &s.allocation
	switch {
	case s.ended:
		return allocate.Track{}, false
	case f.requested.Paused:
		if s.peer.path.short.Load() {
			f.granted = allocate.Choice{On: true} // resume with the lowest layer
			s.notifyHeld()
		}
		return allocate.Track{}, false
	}
	a.findAbsent(s.track.Live(), s.demanded, now)
	costs := layerCosts{declared: s.down.Declared, absent: a.absent, svc: f.nested(), uncongested: s.peer.path.uncongested}
	costs.rates, costs.known = s.track.Rates()
	if a.class == allocate.Screen && !costs.svc {
		costs.ignoreBursts(s.track.Means())
	}
	return allocate.Track{
		Class: a.class, Want: allocate.Choice{On: true, Spatial: f.requested.Spatial, Temporal: f.requested.Temporal}, Has: f.granted,
		Lowered: a.lowered, Tries: a.failures, Keep: s.down.Keep, Rates: costs.estimate(),
	}, true
}

// grant applies the allocator's choice. A downgrade made while the client sends no feedback, or while the node is
// overloaded, does not delay the next upgrade.
func (s *Subscriber) grant(choice allocate.Choice, abrupt, silent bool, now int64) {
	if s.applyChoice(choice, abrupt, silent, now) {
		s.refresh()
	}
}

// applyChoice reports whether the choice differs from the previous one.
func (s *Subscriber) applyChoice(choice allocate.Choice, abrupt, silent bool, now int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, before := s.out.granted, s.out.want
	if choice == old || s.ended {
		return false
	}
	if abrupt && s.out.svc && !s.out.nested() && s.out.spatial() > int(choice.Spatial) {
		// A K-SVC keyframe contains all lower layers, so it is large. Drop to the lowest layer: only its keyframe is
		// small enough to pass through a full queue without freezing the video.
		choice.Spatial = 0
	}
	s.out.grant(choice, abrupt, now)
	w := s.out.want
	if abrupt && s.out.spatial() < 0 {
		s.peer.path.pacer.forget(s) // queued packets would arrive too late and delay newer ones
	}
	if !silent {
		s.allocation.changed(old, choice, w.Paused || w.Spatial < before.Spatial || w.Temporal < before.Temporal, now)
	}
	s.notifyHeld()
	return true
}

// notifyHeld notifies the handler when the node pauses or resumes the video. The caller holds mu.
func (s *Subscriber) notifyHeld() {
	a := &s.allocation
	if a.held == s.out.held() || a.notifying {
		return
	}
	a.notifying = true
	s.peer.post(func() {
		s.mu.Lock()
		held := s.out.held()
		changed := held != a.held && !s.ended
		a.held, a.notifying = held, false
		s.mu.Unlock()
		if changed {
			s.peer.h.Stream(s.down.Sid, held)
		}
	})
}

// Rank sets the video's priority class, which applies when there is not enough bandwidth for all videos.
func (s *Subscriber) Rank(c allocate.Class) {
	s.mu.Lock()
	changed := s.allocation.class != c
	s.allocation.class = c
	s.mu.Unlock()
	if changed {
		s.peer.path.dirty.Store(true)
	}
}
