package files

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"maille/node/store"
	adminpb "maille/proto/admin"
	filespb "maille/proto/files"
)

// trouble holds the findings of the last sweep. Each may be nil.
type trouble struct {
	removal, scan atomic.Pointer[adminpb.Problem]
	sole          atomic.Pointer[map[string]int] // see soleCopies
}

// soleCopies counts, for each node that is down, the files that cannot be read without it.
func (s *Service) soleCopies(rows []store.Row[*filespb.File]) map[string]int {
	counts := make(map[string]int)
	for _, f := range s.latest(rows) {
		if f.ExpiresMs != 0 && s.Stranded(f) && s.Probe(s.ctx, f) != nil {
			counts[f.Node]++
		}
	}
	return counts
}

func (s *Service) problems() (out []*adminpb.Problem) {
	for _, p := range []*adminpb.Problem{s.trouble.removal.Load(), s.trouble.scan.Load()} {
		if p != nil {
			out = append(out, proto.CloneOf(p))
		}
	}
	c, sole := s.deps.Cluster, s.trouble.sole.Load()
	if sole == nil || !c.Designated(sweepChore) { // one node reports for all
		return out
	}
	for _, node := range slices.Sorted(maps.Keys(*sole)) {
		if !c.Health(node).Alive() {
			out = append(out, &adminpb.Problem{
				Text: fmt.Sprintf("%d meeting files are only on the disk of %s, which is down", (*sole)[node], node),
				Next: "start it; before you delete its disk, run:  maille node drain " + node + " --wait",
			})
		}
	}
	return out
}
