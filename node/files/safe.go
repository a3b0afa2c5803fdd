package files

import (
	"context"
	"path"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress"
	filespb "maille/proto/files"
)

// rebuildDelay is how long the only node with a new recording must be down until it is built again. That wastes only
// CPU time if the node returns.
const rebuildDelay = 30 * time.Second

// copiesOf returns the entries with the content of f, including f. Those on this node come first, and those on nodes
// that are down last.
func (s *Service) copiesOf(f *filespb.File) []*filespb.File {
	copies := []*filespb.File{f}
	for _, row := range s.index.List(markKey(f)) {
		other := row.Value
		if other.Node != f.Node && other.Node != "" && other.WrittenNs == f.WrittenNs && other.Size == f.Size && !s.gone(other) {
			copies = append(copies, other)
		}
	}
	self := s.deps.Cluster.Self()
	slices.SortStableFunc(copies, func(a, b *filespb.File) int {
		if a.Node == self || b.Node == self {
			return compareBools(b.Node == self, a.Node == self)
		}
		return compareBools(s.Stranded(a), s.Stranded(b))
	})
	return copies
}

// Safe reports whether what a file was made from may be deleted: the file is in a bucket, is on two nodes, belongs to
// an application, or is on this node while no other can take a copy.
func (s *Service) Safe(f *filespb.File) bool {
	if f.Node == "" || f.ExpiresMs == 0 || s.manager.Retention(f.Room) == 0 {
		return true
	}
	nodes := make(map[string]bool)
	for _, c := range s.copiesOf(f) {
		if !s.Stranded(c) {
			nodes[c.Node] = true
		}
	}
	return len(nodes) > 1 || nodes[s.deps.Cluster.Self()] && len(s.blobs.Recipients(f.Room, f.Regions)) == 0
}

// Keeps implements egress.Archive. Any other recording belongs to the backend that chose its path.
func (s *Service) Keeps(room, filename string) bool {
	return s.manager.Retention(room) > 0 && path.Dir(filename) == s.scopedDir(room)
}

// SafetyOf implements egress.Archive.
func (s *Service) SafetyOf(ctx context.Context, room, filename string) egress.Safety {
	listed, c := s.List(room), s.deps.Cluster
	i := slices.IndexFunc(listed, func(f *filespb.File) bool { return plainPath(f) == filename })
	if i < 0 {
		if s.buried(&filespb.File{Room: room, Kind: filespb.Kind_RECORDING, Path: filename}) {
			return egress.Safe
		}
		return egress.AtRisk // its entry has yet to arrive
	}
	f, copies := listed[i], s.copiesOf(listed[i])
	abandoned := !slices.ContainsFunc(copies, func(f *filespb.File) bool {
		return !c.Health(f.Node).DownFor(rebuildDelay, time.Now())
	})
	switch err := s.Probe(ctx, f); {
	case err == nil && (copies[0].Node == c.Self() || s.Safe(f)): // chunks on the same disk would be lost with it
		return egress.Safe
	case status.Code(err) == codes.NotFound, err != nil && abandoned && s.deps.Raft.Quorum():
		return egress.Lost
	}
	return egress.AtRisk
}
