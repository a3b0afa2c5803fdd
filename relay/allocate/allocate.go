// Package allocate divides a client's downlink bandwidth among the video tracks that it subscribes to. Each track first
// receives its lowest layer, as far as the budget allows. The most important tracks are then upgraded to higher layers.
// Audio is always forwarded and is not part of the budget.
package allocate

import (
	"cmp"
	"math"
	"slices"
	"time"

	"maille/relay"
)

// Class is a track's priority. Tracks in a higher class are allocated their layers first.
type Class uint8

const (
	Thumbnail Class = iota // a participant who is not speaking
	Screen
	Speaker
	// Interpreter is a sign-language interpreter. Signs are unreadable at a low frame rate, so this class gets its full
	// frame rate before any other track gets anything.
	Interpreter
)

// Choice specifies which layers of a track are forwarded.
type Choice struct {
	On                bool
	Spatial, Temporal uint8 // highest layers forwarded
}

// Rates holds a track's bitrates in bytes per second, indexed by spatial and temporal layer. Each entry includes the
// lower temporal layers and, for SVC, the lower spatial layers.
type Rates [relay.MaxSpatial][relay.MaxTemporal]float64

// Track is a video track that the client subscribes to and has not paused.
type Track struct {
	Class Class
	// Want is the highest quality that the client has requested.
	Want Choice
	// Has holds the layers that the previous call to Divide chose for the track.
	Has Choice
	// Lowered is the time of the track's last downgrade, or 0 if there has been none.
	Lowered int64
	// Tries counts consecutive upgrades that were soon followed by a downgrade. Each one doubles the delay before the
	// next attempt.
	Tries int
	// Keep is true if the track must not be paused. It then receives at least its lowest layer, regardless of the
	// budget. Beside an Interpreter, it only applies to that class, because an overrun link would delay the signs too.
	Keep  bool
	Rates Rates
}

const (
	// Because bitrates fluctuate, a track is upgraded only if the budget is at least raiseMargin times the resulting
	// total bitrate.
	raiseMargin = 1.08
	// A track is downgraded only if the total bitrate exceeds keepMargin times the budget. If a smaller excess causes
	// congestion, the bandwidth estimate falls and triggers the downgrade.
	keepMargin = 1.05
	// Minimum delays before a downgraded track is upgraded again and before a paused track resumes.
	raiseDelay  = int64(2 * time.Second)
	resumeDelay = int64(500 * time.Millisecond)
	// maxTries caps the effect of Track.Tries, so that recovered bandwidth is used within about fifteen seconds.
	maxTries = 2
	// The upgrade delay is meant for paths that can barely carry the next layer. If the budget is at least ampleMargin
	// times the total bitrate, the delay is reduced to half of raiseDelay.
	ampleMargin = 1.5
)

// Quality steps, in the order in which a track is upgraded. Each step above small adds one spatial layer.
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

// top returns the step that corresponds to t.Want.
func (t *Track) top() int { return small + int(t.Want.Spatial) }

func (t *Track) cost(step int) float64 {
	c := t.choice(step)
	if !c.On {
		return 0
	}
	return t.Rates[c.Spatial][c.Temporal]
}

// currentCost returns the current bitrate of the layers in t.Has.
func (t *Track) currentCost() float64 {
	if !t.Has.On {
		return 0
	}
	return t.Rates[min(t.Has.Spatial, t.Want.Spatial)][min(t.Has.Temporal, t.Want.Temporal)]
}

// Allocator divides a bandwidth budget among tracks. It reuses its buffers and is not safe for concurrent use. The zero
// value is ready to use.
type Allocator struct {
	order []int
	steps []int
	spent float64
	// shortfall is the extra bitrate needed by the first upgrade that exceeded the budget.
	shortfall float64
	signing   bool // a track is of the class Interpreter
}

// Divide writes the choice for each track to out. It returns the total bitrate of those choices and the budget that the
// next upgrade would need, which is 0 if every track has its requested layers. Ties between tracks are broken by slice
// order, so the order should be stable between calls.
func (a *Allocator) Divide(now int64, budget float64, tracks []Track, out []Choice) (spent, missing float64) {
	a.order, a.steps, a.spent, a.shortfall = a.order[:0], a.steps[:0], 0, 0
	for i := range tracks {
		a.order, a.steps = append(a.order, i), append(a.steps, off)
	}
	slices.SortStableFunc(a.order, func(x, y int) int {
		s, t := &tracks[x], &tracks[y]
		if s.Class != t.Class {
			return cmp.Compare(t.Class, s.Class)
		}
		return cmp.Compare(on(t.Has), on(s.Has)) // favour visible tracks so they stay visible
	})
	a.signing = len(tracks) > 0 && tracks[a.order[0]].Class == Interpreter
	for _, i := range a.order {
		if tracks[i].Class == Interpreter {
			a.raise(now, budget, tracks, i, slow)
			a.raise(now, budget, tracks, i, small)
		}
	}
	for _, step := range []int{slow, small} {
		for _, i := range a.order {
			a.raise(now, budget, tracks, i, step)
		}
	}
	for class := Interpreter; ; class-- {
		// Upgrade round-robin: every track in a class gains one layer before any track gains a second.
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
	if a.shortfall > 0 {
		missing = (a.spent + a.shortfall) * raiseMargin
	}
	return a.spent, missing
}

// Demand returns the budget needed to give every track its requested layers immediately.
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

// raise upgrades a track by one step if the budget allows it.
func (a *Allocator) raise(now int64, budget float64, tracks []Track, i, step int) {
	t := &tracks[i]
	if step > t.top() || a.steps[i] != step-1 {
		return
	}
	cost := t.cost(step)
	more := max(cost-t.cost(step-1), 0)
	fresh := cost > t.currentCost() || !t.Has.On
	margin, wait := keepMargin, raiseDelay<<min(t.Tries, maxTries)
	if fresh {
		margin = 1 / raiseMargin
	}
	if step == slow {
		wait = resumeDelay
	}
	switch {
	case step == slow && t.Keep && (!a.signing || t.Class == Interpreter):
	case a.spent+more > budget*margin:
		if a.shortfall == 0 {
			a.shortfall = max(more, math.SmallestNonzeroFloat64)
		}
		return
	case !fresh || more == 0 || t.Lowered == 0 || now-t.Lowered >= wait:
	case budget < ampleMargin*(a.spent+more):
		if a.shortfall == 0 {
			a.shortfall = ampleMargin*(a.spent+more) - a.spent
		}
		return
	case now-t.Lowered < raiseDelay/2:
		return
	}
	a.steps[i] = step
	a.spent += more
}
