package file

import (
	"cmp"
	"iter"
	"slices"
	"time"
)

// Late is how far a video frame that needed retransmissions can lag behind audio with the same timestamp.
const Late = 2 * time.Second

// Merge returns the samples of a sequence of chunks in time order. A sample that was written late may be in the
// following chunk.
func Merge(chunks iter.Seq[*Chunk], late time.Duration) iter.Seq[Sample] {
	return func(yield func(Sample) bool) {
		var held []Sample
		for p := range chunks {
			held = append(held, p.Samples...)
			slices.SortStableFunc(held, func(a, b Sample) int { return cmp.Compare(a.Time, b.Time) })
			if len(held) == 0 {
				continue
			}
			until := held[len(held)-1].Time - late
			ready, _ := slices.BinarySearchFunc(held, until, func(s Sample, at time.Duration) int { return cmp.Compare(s.Time, at) })
			for _, s := range held[:ready] {
				if !yield(s) {
					return
				}
			}
			held = slices.Delete(held, 0, ready)
		}
		for _, s := range held {
			if !yield(s) {
				return
			}
		}
	}
}
