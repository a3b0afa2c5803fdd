// Package allocate divides the bitrate of a client's path among the videos that the client watches.
// First each gets its lowest layer, as far as possible. Then the most important ones get higher
// layers. Audio always passes and is not part of the budget.
package allocate

import (
	"cmp"
	"math"
	"slices"
	"time"

	"maille/relay"
)

// Class is the importance of a track. Tracks of a higher class get their layers first.
type Class uint8

const (
	Thumbnail Class = iota // somebody who does not speak
	Screen
	Speaker
)

// Choice is the part of a track that is sent.
type Choice struct {
	On                bool
	Spatial, Temporal uint8 // highest layers
}

// Rates are the bitrates of each spatial layer, in bytes per second, with the temporal layers up to
// the second index. For SVC they include the spatial layers below.
type Rates [relay.MaxSpatial][relay.MaxTemporal]float64

// Track is one track that the client watches and does not pause.
type Track struct {
	Class Class
	// Want is the most that the client asks for.
	Want Choice
	// Has is the choice of the previous Divide.
	Has Choice
	// Lowered is when the track last got less than before, 0 if never.
	Lowered int64
	// Tries is how many times in a row the track soon lost the layers that it had gained. Each
	// doubles the time until the next attempt.
	Tries int
	// Keep is true if the track must not be paused. It then gets at least its lowest layer,
	// whatever the budget is.
	Keep  bool
	Rates Rates
}

const (
	// A track gets a higher layer only if the budget is raiseMargin times the sum afterwards,
	// because bitrates vary.
	raiseMargin = 1.08
	// A track loses a layer only if the sum is more than keepMargin times the budget. If less is
	// too much for the path, the estimate of the path will fall.
	keepMargin = 1.05
	// Minimum time until a lowered track gets a higher layer, and until a paused one returns.
	raiseAfter  = int64(2 * time.Second)
	returnAfter = int64(500 * time.Millisecond)
	// mostTries is how many of Track.Tries count, so that a path which carries more again is used
	// within about fifteen seconds.
	mostTries = 2
	// The wait is for a path that barely carries the layer. With a budget of ampleMargin times the sum,
	// only half of raiseAfter remains of it.
	ampleMargin = 1.5
)

// Steps in which a track is raised. Each step after small is the next spatial layer.
const (
	off   = iota
	slow  // lowest spatial layer at the lowest frame rate
	small // lowest spatial layer at the full frame rate
)

// choice returns the layers of a step.
func (t *Track) choice(step int) Choice {
	switch step {
	case off:
		return Choice{}
	case slow:
		return Choice{On: true}
	}
	return Choice{On: true, Spatial: uint8(step - small), Temporal: t.Want.Temporal}
}

// top returns the step of the wanted layers.
func (t *Track) top() int { return small + int(t.Want.Spatial) }

func (t *Track) cost(step int) float64 {
	c := t.choice(step)
	if !c.On {
		return 0
	}
	return t.Rates[c.Spatial][c.Temporal]
}

// costHas returns the current bitrate of the previous choice.
func (t *Track) costHas() float64 {
	if !t.Has.On {
		return 0
	}
	return t.Rates[min(t.Has.Spatial, t.Want.Spatial)][min(t.Has.Temporal, t.Want.Temporal)]
}

// Allocator divides budgets. It reuses its buffers and is not safe for concurrent use. The zero
// value is ready to use.
type Allocator struct {
	order []int
	steps []int
	spent float64
	// short is the additional bitrate of the first step that did not fit.
	short float64
}

// Divide writes the choice for each track to out. It returns the sum of their bitrates, and the
// budget that the next step would need, 0 if all tracks have the layers that they want. Equal
// tracks get their layers in the order of the slice, so that order should not change between
// calls.
func (a *Allocator) Divide(now int64, budget float64, tracks []Track, out []Choice) (spent, missing float64) {
	a.order, a.steps, a.spent, a.short = a.order[:0], a.steps[:0], 0, 0
	for i := range tracks {
		a.order, a.steps = append(a.order, i), append(a.steps, off)
	}
	slices.SortStableFunc(a.order, func(x, y int) int {
		s, t := &tracks[x], &tracks[y]
		if s.Class != t.Class {
			return cmp.Compare(t.Class, s.Class)
		}
		return cmp.Compare(on(t.Has), on(s.Has)) // visible tracks first, so that they stay
	})
	for _, step := range []int{slow, small} {
		for _, i := range a.order {
			a.raise(now, budget, tracks, i, step)
		}
	}
	for class := Speaker; ; class-- {
		// All tracks of a class get one layer before any of them gets the next.
		for step := small + 1; step < small+relay.MaxSpatial; step++ {
			for _, i := range a.order {
				if tracks[i].Class == class {
					a.raise(now, budget, tracks, i, step)
				}
			}
		}
		if class == Thumbnail {
			break
		}
	}
	for i, step := range a.steps {
		out[i] = tracks[i].choice(step)
	}
	if a.short > 0 {
		missing = (a.spent + a.short) * raiseMargin
	}
	return a.spent, missing
}

// Demand returns the budget with which all tracks get what they want without waiting.
func Demand(tracks []Track) (budget float64) {
	for i := range tracks {
		budget += tracks[i].cost(tracks[i].top())
	}
	return budget * ampleMargin
}

func on(c Choice) int {
	if c.On {
		return 1
	}
	return 0
}

// raise raises a track by one step if the budget allows it.
func (a *Allocator) raise(now int64, budget float64, tracks []Track, i, step int) {
	t := &tracks[i]
	if step > t.top() || a.steps[i] != step-1 {
		return
	}
	cost := t.cost(step)
	more := max(cost-t.cost(step-1), 0)
	fresh := cost > t.costHas() || !t.Has.On
	margin, wait := keepMargin, raiseAfter<<min(t.Tries, mostTries)
	if fresh {
		margin = 1 / raiseMargin
	}
	if step == slow {
		wait = returnAfter
	}
	switch {
	case step == slow && t.Keep:
	case a.spent+more > budget*margin:
		if a.short == 0 {
			a.short = max(more, math.SmallestNonzeroFloat64)
		}
		return
	case !fresh || more == 0 || t.Lowered == 0 || now-t.Lowered >= wait:
	case budget < ampleMargin*(a.spent+more):
		if a.short == 0 {
			a.short = ampleMargin*(a.spent+more) - a.spent
		}
		return
	case now-t.Lowered < raiseAfter/2:
		return
	}
	a.steps[i] = step
	a.spent += more
}
