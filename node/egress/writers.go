package egress

import (
	"slices"
	"time"

	"maille/node/egress/footage"
	"maille/node/work"
)

// tagAlive reports whether a tag stands for a node that is alive.
func (t *topology) tagAlive(tag string) bool {
	alive := t.cluster.Succession(t.cluster.Nodes())
	return slices.ContainsFunc(alive, func(node string) bool { return work.Tag(node) == tag })
}

// overlapMargin is how far a node that has failed may seem to have recorded past its successor's start.
const overlapMargin = time.Second

// rivals returns the writers on other nodes than self that may not know that the recording has passed to the given
// term: those that took it over themselves, and those that continued after a takeover.
func rivals(writers []footage.Writer, term uint32, self string) (out []footage.Writer) {
	for _, w := range writers {
		theirs, tag := work.ParseWriter(w.ID)
		continued := slices.ContainsFunc(writers, func(next footage.Writer) bool {
			nextTerm, _ := work.ParseWriter(next.ID)
			return nextTerm > theirs && next.OriginNs == w.OriginNs && w.End > next.Start+overlapMargin
		})
		if tag != "" && tag != work.Tag(self) && (theirs >= int64(term) || continued) {
			out = append(out, w)
		}
	}
	return out
}

// severalNodes reports whether the writers, which are the keys of held, ran on more than one node.
func severalNodes(held map[string]time.Duration) bool {
	tags := make(map[string]bool)
	for id := range held {
		_, tag := work.ParseWriter(id)
		tags[tag] = true
	}
	return len(tags) > 1
}
