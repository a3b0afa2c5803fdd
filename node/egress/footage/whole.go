package footage

import (
	"cmp"
	"slices"
	"time"
)

// Options describes a recording's files. Times are offsets from OriginNs.
type Options struct {
	OriginNs int64
	// Composite is set if the chunks have a layout, and a track for each one that is published.
	Composite bool
	// End is where the file ends, unless media follows or the chunks end earlier.
	End time.Duration
	// Cut is the time after which no media may be used, or NoLimit.
	Cut time.Duration
}

// NoLimit is later than any offset.
const NoLimit = time.Duration(1 << 62)

// Whole selects the media of all writers that have the origin in o.
func (a *Archive) Whole(o Options) *Selection {
	s := a.newSelection(o)
	writers := slices.DeleteFunc(slices.Clone(a.Writers), func(w Writer) bool { return w.OriginNs != o.OriginNs })
	slices.SortStableFunc(writers, func(a, b Writer) int { return cmp.Compare(a.Start, b.Start) })
	for _, w := range writers {
		s.add(w, w.Chunks)
	}
	s.end = min(a.Latest(o.OriginNs), o.End, o.Cut)
	return s
}

// Latest returns the end of the last chunk that has the given origin.
func (a *Archive) Latest(originNs int64) (end time.Duration) {
	for _, w := range a.Writers {
		if w.OriginNs == originNs {
			end = max(end, w.End)
		}
	}
	return end
}
