package files

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	"maille/node/cluster"
	"maille/node/egress/storage"
	"maille/node/store"
	filespb "maille/proto/files"
)

// A draining node cannot know whether it will return, so it copies its files instead of moving them. A later drain then
// has only the new files to copy.

const copyMethod cluster.Method[*filespb.CopyRequest, *filespb.CopyResponse] = "CopyFile"

const (
	// lastCopyTimeout is for the recordings and transcripts that a node finishes while it shuts down.
	lastCopyTimeout = 5 * time.Second
	// replicationTimeout is how long an index entry may take to reach another node.
	replicationTimeout = 2 * time.Second
)

var errNoRecipient = errors.New("no other node in the file's regions is serving")

// Drain implements feature.Drainer. It gives each file of the meeting service on this node's disk a copy on a serving node.
func (s *Service) Drain(ctx context.Context, _ time.Duration) {
	s.draining.Store(true)
	s.handOver(ctx)
}

// Undrain implements feature.Drainer.
func (s *Service) Undrain() {
	s.draining.Store(false)
	s.uncopied.Store(0)
}

// Uncopied returns the number of files for which a drain has not made a copy.
func (s *Service) Uncopied() int { return int(s.uncopied.Load()) }

func (s *Service) handOverLast() {
	if s.draining.Load() {
		ctx, cancel := context.WithTimeout(s.ctx, lastCopyTimeout)
		defer cancel()
		s.handOver(ctx)
	}
}

func (s *Service) handOver(ctx context.Context) {
	if len(s.deps.Cluster.Nodes()) == 1 { // a single server is being restarted
		return
	}
	rows := slices.DeleteFunc(s.index.List(""), func(row store.Row[*filespb.File]) bool { return !s.needsCopy(row.Value) })
	s.uncopied.Store(int32(len(rows)))
	var cause error
	for _, row := range rows {
		if err := s.sendCopy(ctx, row.Value); err != nil {
			cause = err
		} else {
			s.uncopied.Add(-1)
		}
	}
	if cause != nil {
		s.deps.Log.Warn("meeting files exist only on this node; keep its disk, or drain it again", "files", s.Uncopied(), "err", cause)
	}
}

func (s *Service) needsCopy(f *filespb.File) bool {
	if f.Node != s.deps.Cluster.Self() || f.ExpiresMs == 0 || s.gone(f) {
		return false
	}
	if f.Protected && s.hasPlainEntry(f) { // it follows the plain copy, since v1.3.0 would give it the wrong key
		return false
	}
	recipients := s.recipients(f)
	return !slices.ContainsFunc(s.index.List(markKey(f)), func(other store.Row[*filespb.File]) bool {
		return compareVersions(other.Value, f) >= 0 && slices.Contains(recipients, other.Value.Node)
	})
}

// recipients returns the other serving nodes that may hold a file. The order spreads the rooms over them.
func (s *Service) recipients(f *filespb.File) (nodes []string) {
	c := s.deps.Cluster
	for _, n := range c.Members().Nodes {
		if n.Name != c.Self() && n.State == view.Serving && c.Health(n.Name).Linked() &&
			(len(f.Regions) == 0 || slices.Contains(f.Regions, n.Region)) {
			nodes = append(nodes, n.Name)
		}
	}
	first := crc32.ChecksumIEEE([]byte(f.Room)) % uint32(max(len(nodes), 1))
	return slices.Concat(nodes[first:], nodes[:first])
}

func (s *Service) sendCopy(ctx context.Context, f *filespb.File) (err error) {
	if status.Code(s.Probe(ctx, f)) == codes.NotFound {
		return nil
	}
	err = errNoRecipient
	for _, node := range s.recipients(f) {
		if _, err = copyMethod.Call(ctx, s.deps.Cluster, node, cluster.Scope{}, &filespb.CopyRequest{Key: keyOf(f)}); err == nil || ctx.Err() != nil {
			break
		}
	}
	return err
}

func (s *Service) answerCopy(ctx context.Context, _ cluster.Scope, q *filespb.CopyRequest) (*filespb.CopyResponse, error) {
	if s.draining.Load() {
		return nil, status.Error(codes.Unavailable, "the node is draining")
	}
	waiting, cancel := context.WithTimeout(ctx, replicationTimeout)
	defer cancel()
	source, ok := s.index.Await(waiting, q.Key)
	if !ok || source.Node == "" {
		return nil, errNotFound
	}
	if protected, ok := s.index.Get(keyOf(s.protectedCopy(source))); ok && !source.Protected {
		if err := s.keepCopy(ctx, protected); err != nil {
			return nil, err
		}
	}
	return new(filespb.CopyResponse), s.keepCopy(ctx, source)
}

// keepCopy stores and lists a copy of another node's file, unless this node has a later version.
func (s *Service) keepCopy(ctx context.Context, source *filespb.File) error {
	own := proto.CloneOf(source)
	own.Node = s.deps.Cluster.Self()
	if s.holdsLater(own) {
		return nil
	}
	own, err := s.fetch(ctx, source, own)
	if err != nil || s.holdsLater(own) {
		return err
	}
	if current, ok := s.index.Get(keyOf(source)); !ok || s.gone(current) {
		own.State = filespb.State_DELETED
	}
	return s.put(own)
}

func (s *Service) holdsLater(own *filespb.File) bool {
	held, ok := s.index.Get(keyOf(own))
	return ok && compareVersions(held, own) > 0
}

// fetch stores the content of source, unless the two nodes share their directory, and returns the entry of the result.
// That is own, or a protected copy if own's path has other content, which may be that of a later version.
func (s *Service) fetch(ctx context.Context, source, own *filespb.File) (*filespb.File, error) {
	content, err := s.Open(ctx, source)
	if err != nil {
		return nil, err
	}
	if _, err := s.readVolume(ctx, own, 0, 1); status.Code(err) != codes.NotFound {
		if s.holds(ctx, source, own) {
			return own, nil
		}
		own = s.protectedCopy(own)
	}
	dir, err := storage.OpenDirectory(storage.DefaultDir(s.deps.Config))
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	file := storage.Stored{Name: own.Path, Size: own.Size, Modified: time.Unix(0, own.WrittenNs)}
	return own, dir.Import(file, content)
}

// holds reports whether own's path has the content of source. It compares only the end of a large file.
func (s *Service) holds(ctx context.Context, source, own *filespb.File) bool {
	length := min(source.Size, blockSize)
	want, err := s.readBlock(ctx, source, source.Size-length, length)
	return err == nil && s.endsWith(ctx, own, want)
}
