package transcript

import (
	"cmp"
	"slices"
)

// A node that was cut off adds its part later, when a host may have corrected the rest. Revision numbers tell that part
// from the passages that the host has removed.

// Succeed numbers d as the revision after previous, and marks the segments that it adds.
func (d *Document) Succeed(previous *Document) {
	d.Revision = previous.Revision + 1
	revisions := make(map[string]int)
	for _, s := range previous.Segments {
		revisions[s.ID] = s.Revision
	}
	before, after := previous.utterancesByID(), d.utterancesByID()
	for i, s := range d.Segments {
		d.Segments[i].Revision = revisions[s.ID]
		if adds(after[s.ID], before[s.ID]) {
			d.Segments[i].Revision = d.Revision
		}
	}
}

// CatchUp adds to a corrected transcript what its original has gained since, except where the host has filled the gap.
func (d *Document) CatchUp(original *Document) (changed bool) {
	filled, late := make(map[string]bool), make(map[string]bool)
	for _, s := range d.Segments {
		filled[s.ID] = filled[s.ID] || !s.Missing
	}
	var added []Segment
	shift := original.Started.Sub(d.Started).Milliseconds()
	for _, s := range original.Segments {
		if s.Revision > d.Revision && !filled[s.ID] {
			s.Start, s.End = Seconds(s.Start.milliseconds()+shift)/1000, Seconds(s.End.milliseconds()+shift)/1000
			added, late[s.ID] = append(added, s), true
		}
	}
	if len(added) == 0 {
		return false
	}
	d.Segments = append(slices.DeleteFunc(d.Segments, func(s Segment) bool { return late[s.ID] }), added...)
	slices.SortStableFunc(d.Segments, func(a, b Segment) int { return cmp.Compare(a.Start, b.Start) })
	d.Revision = original.Revision
	return true
}
