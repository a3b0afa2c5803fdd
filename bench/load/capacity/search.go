// Package capacity searches for the largest load that a server carries at full quality. It judges only by what the
// participants receive, so it works with any server. It does no I/O and reads no clock.
package capacity

import (
	"context"

	"maille/bench/load/result"
)

// Load is a number of identical meetings.
type Load interface {
	// Resize returns when the given number of meetings is running and has had time to settle.
	Resize(ctx context.Context, meetings int) error
	// Measure measures the running meetings.
	Measure(ctx context.Context) (*result.Window, error)
}

// Search describes a search. Its sizes are numbers of meetings.
type Search struct {
	Goals []result.Goal
	// Start is the smallest size to try after the single meeting that shows what full quality is. Max is the largest.
	Start, Max int
	// Step is what each size adds to the one before. If it is 0, the size doubles.
	Step int
}

const (
	// attempts is how often a size is measured before it fails. The first measurement can still show the effects of the
	// joins: keyframes, bandwidth probes, and layers that dynacast has not paused yet.
	attempts = 2
	// precision is the distance between a good and a failed size, as a fraction of the good one, at which a search ends.
	// Repeated searches differ by about as much.
	precision = 0.1
)

// Run raises the load until a size fails, and then bisects. It calls progress after each measurement. If it returns an
// error, the report covers the sizes up to then.
func (s Search) Run(ctx context.Context, load Load, progress func(Step)) (*Report, error) {
	r := &Report{Limit: Interrupted, Reasons: []string{}, Steps: []Step{}}
	var full Quality
	var failed Step
	for size := 1; size > 0; size = s.next(r.Meetings, failed.Meetings) {
		if err := load.Resize(ctx, size); err != nil {
			return r, err
		}
		if size == 1 { // let the reference settle for longer, because a new subscription may start on any layer
			if _, err := load.Measure(ctx); err != nil {
				return r, err
			}
		}
		var step Step
		for range attempts {
			w, err := load.Measure(ctx)
			if err != nil {
				return r, err
			}
			step = judge(size, w, s.Goals, full)
			if progress(step); step.Limit == "" {
				break
			}
		}
		r.add(step)
		if step.Limit != "" {
			failed = step
			continue
		}
		r.Meetings, r.Participants = size, step.Participants
		if size == 1 {
			full = step.Quality
		}
	}
	r.Limit = Maximum
	if failed.Limit != "" {
		r.Limit, r.Reasons, r.FailedAt = failed.Limit, failed.Reasons, failed.Participants
	}
	return r, nil
}

// next returns the size to try, or 0 at the end of the search. good is the largest size that passed and failed is the
// smallest that did not, or 0.
func (s Search) next(good, failed int) int {
	resolution, larger := s.Step, good+s.Step
	if s.Step == 0 {
		resolution, larger = max(int(precision*float64(good)), 1), 2*good
	}
	switch {
	case failed-good > resolution:
		return (good + failed) / 2
	case failed > 0 || good >= s.Max:
		return 0
	case good < s.Start:
		return min(s.Start, s.Max)
	}
	return min(larger, s.Max)
}
