package egress

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/node/egress/footage"
)

// nodeTag stands for a node in the names of chunks and markers, whose length and characters are limited.
func nodeTag(node string) string {
	sum := sha256.Sum256([]byte(node))
	return fmt.Sprintf("%x", sum[:4])
}

// newWriterID returns the start of the names of a job's chunks. It is unique, because both sides of a partition can
// reach the same term. It starts with the term, by which v1.3.0 and earlier order the chunks.
func newWriterID(term uint32, node string) string {
	return fmt.Sprintf("%03d.%s.%s", term, nodeTag(node), rand.Text()[:4])
}

// parseWriterID returns the fields of a writer's ID. tag is "" for v1.3.0 and earlier, which only use the term.
func parseWriterID(id string) (term uint32, tag string) {
	number, rest, _ := strings.Cut(id, ".")
	tag, _, _ = strings.Cut(rest, ".")
	n, _ := strconv.ParseUint(number, 10, 32)
	return uint32(n), tag
}

// tagAlive reports whether a tag stands for a node that is alive.
func (t *topology) tagAlive(tag string) bool {
	alive := t.cluster.Succession(t.cluster.Nodes())
	return slices.ContainsFunc(alive, func(node string) bool { return nodeTag(node) == tag })
}

// overlapMargin is how far a node that has failed may seem to have recorded past its successor's start.
const overlapMargin = time.Second

// rivals returns the writers on other nodes than self that may not know that the recording has passed to the given
// term: those that took it over themselves, and those that continued after a takeover.
func rivals(writers []footage.Writer, term uint32, self string) (out []footage.Writer) {
	for _, w := range writers {
		theirs, tag := parseWriterID(w.ID)
		continued := slices.ContainsFunc(writers, func(next footage.Writer) bool {
			nextTerm, _ := parseWriterID(next.ID)
			return nextTerm > theirs && next.OriginNs == w.OriginNs && w.End > next.Start+overlapMargin
		})
		if tag != "" && tag != nodeTag(self) && (theirs >= term || continued) {
			out = append(out, w)
		}
	}
	return out
}
