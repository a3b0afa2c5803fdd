package blob

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"
	"google.golang.org/grpc/status"

	adminpb "maille/proto/admin"
)

// longBacklogSize takes 10 minutes between regions, in bytes. A restart does not wait for more, because it keeps the
// disk, and because the first copy of an archive can take days.
const longBacklogSize = longDistanceRate * int64(10*time.Minute/time.Second)

// ErrNoRecipient is the Cause of a Backlog if Recipients is empty.
var ErrNoRecipient = errors.New("no other node in their regions is serving")

// Backlog describes what has no copy on another node.
type Backlog struct {
	// Copying counts the items that are about to get one. Bytes is their size, if that can be large.
	Copying int
	Bytes   int64
	// Stuck counts those that no node takes. Cause says why, for one of them.
	Stuck int
	Cause error
}

// Total returns the number of items.
func (b Backlog) Total() int { return b.Copying + b.Stuck }

type source struct {
	noun    string
	backlog func() Backlog
}

// Track adds a backlog to those of the spaces. noun names its items, in the plural. backlog must not wait for a disk or
// a node. Call Track before Start.
func (s *Service) Track(noun string, backlog func() Backlog) {
	s.sources = append(s.sources, source{noun, backlog})
}

// backlogs is empty on a single server, whose operator knows that it has one disk.
func (s *Service) backlogs(yield func(noun string, b Backlog) bool) {
	if s.alone() {
		return
	}
	for _, source := range s.sources {
		if !yield(source.noun, source.backlog()) {
			return
		}
	}
}

func (s *Service) alone() bool { return len(s.NodesIn(nil)) == 0 }

// Backlog describes all that would be lost with this node's disk.
func (s *Service) Backlog() (sum Backlog) {
	for _, b := range s.backlogs {
		sum.Copying, sum.Stuck, sum.Cause = sum.Copying+b.Copying, sum.Stuck+b.Stuck, cmp.Or(sum.Cause, b.Cause)
	}
	return sum
}

// Copying returns the number of items whose copies a restart of any node should wait for.
func (s *Service) Copying() (n int) {
	for _, b := range s.backlogs {
		if b.Bytes < longBacklogSize {
			n += b.Copying
		}
	}
	return n
}

func (s *Service) problems() (out []*adminpb.Problem) {
	self := s.deps.Cluster.Self()
	for noun, b := range s.backlogs {
		if b.Stuck > 0 {
			out = append(out, &adminpb.Problem{
				Node: self,
				Text: fmt.Sprintf("%s that are only on this node's disk: %d; %s", noun, b.Stuck, status.Convert(b.Cause).Message()),
				Next: "keep this disk until another node in their regions is serving and has space",
			})
		}
		if b.Bytes >= longBacklogSize {
			out = append(out, &adminpb.Problem{
				Node: self,
				Text: fmt.Sprintf("%s that are still being copied to other nodes: %d (%s)", noun, b.Copying, humanize.Bytes(uint64(b.Bytes))),
				Next: "keep this disk until they are; a restart does no harm",
			})
		}
	}
	return out
}
