// Package timeline computes which parts of a recording its files hold, and which are missing. It is pure.
package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Span is an interval. Its ends are offsets from an origin that the caller chooses.
type Span struct{ From, To time.Duration }

// Length returns the duration of the span.
func (s Span) Length() time.Duration { return s.To - s.From }

// Spans is a set of times, as spans that are sorted and do not touch. No method modifies its receiver, except Add.
type Spans []Span

// Add extends the set by a span, and joins it to any neighbour that is at most bridge away. Adding spans in order takes
// constant time.
func (all *Spans) Add(s Span, bridge time.Duration) {
	end := len(*all)
	for end > 0 && (*all)[end-1].From > s.To+bridge {
		end--
	}
	start, joined := end, s
	for start > 0 && (*all)[start-1].To >= s.From-bridge {
		start--
		joined = Span{min(joined.From, (*all)[start].From), max(joined.To, (*all)[start].To)}
	}
	*all = slices.Replace(*all, start, end, joined)
}

// Union returns the times that are in either set.
func (all Spans) Union(other Spans) Spans {
	out := slices.Clone(all)
	for _, s := range other {
		out.Add(s, 0)
	}
	return out
}

// Contains reports whether a time is in the set. The ends of a span belong to it.
func (all Spans) Contains(at time.Duration) bool {
	i, _ := slices.BinarySearchFunc(all, at, func(s Span, at time.Duration) int { return cmp.Compare(s.To, at) })
	return i < len(all) && all[i].From <= at
}

// Shift returns the set with an offset added to all of its times.
func (all Spans) Shift(by time.Duration) (out Spans) {
	for _, s := range all {
		out = append(out, Span{s.From + by, s.To + by})
	}
	return out
}

// Complement returns the parts of a span that are not in the set.
func (all Spans) Complement(within Span) (out Spans) {
	for _, s := range all {
		if gap := (Span{within.From, min(s.From, within.To)}); gap.Length() > 0 {
			out = append(out, gap)
		}
		within.From = max(within.From, s.To)
	}
	if within.Length() > 0 {
		out = append(out, within)
	}
	return out
}

// Total returns the sum of the spans' lengths.
func (all Spans) Total() (sum time.Duration) {
	for _, s := range all {
		sum += s.Length()
	}
	return sum
}

// Longest returns the n longest spans, in order.
func (all Spans) Longest(n int) Spans {
	out := slices.Clone(all)
	slices.SortStableFunc(out, func(a, b Span) int { return cmp.Compare(b.Length(), a.Length()) })
	out = out[:min(len(out), n)]
	slices.SortFunc(out, func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	return out
}

// String lists the spans for a reader, as in "3.2s at 20.1s, 45s at 1m2.5s".
func (all Spans) String() string {
	const precision = 100 * time.Millisecond
	var parts []string
	for _, s := range all {
		parts = append(parts, fmt.Sprintf("%v at %v", s.Length().Round(precision), s.From.Round(precision)))
	}
	return strings.Join(parts, ", ")
}

// MinGap is the shortest interruption that counts as missing media. Shorter ones also occur in any call.
const MinGap = time.Second

// Gaps returns the parts of a span that are not in the set and last at least MinGap.
func (all Spans) Gaps(within Span) Spans {
	return slices.DeleteFunc(all.Complement(within), func(s Span) bool { return s.Length() < MinGap })
}

// File is the place of a file in its recording.
type File struct {
	Start    time.Time
	Duration time.Duration
	// Gaps is where the file lacks media, as offsets in the file.
	Gaps Spans
}

// Recorded returns how long the file is without its gaps.
func (f File) Recorded() time.Duration { return f.Duration - f.Gaps.Total() }

// Missing returns the parts of a recording that none of its files holds, as offsets from its start.
func Missing(files []File, start, end time.Time) Spans {
	var held Spans
	for _, f := range files {
		held = held.Union(f.Gaps.Complement(Span{0, f.Duration}).Shift(f.Start.Sub(start)))
	}
	return held.Gaps(Span{0, end.Sub(start)})
}
