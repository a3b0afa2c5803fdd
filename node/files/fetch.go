package files

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/blob"
	"maille/node/cluster"
	"maille/node/egress/storage"
	"maille/node/store"
	filespb "maille/proto/files"
)

const copyMethod cluster.Method[*filespb.CopyRequest, *filespb.CopyResponse] = "CopyFile"

// replicationTimeout is how long an index entry may take to reach another node.
const replicationTimeout = 2 * time.Second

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
	// A source that is no longer listed may only have been renamed. If it was deleted, a tombstone covers the copy.
	if current, _ := s.index.Get(keyOf(source)); current.GetState() == filespb.State_DELETED {
		own.State = filespb.State_DELETED
	}
	return s.put(own)
}

// refetch fetches the content that this node's disk has lost. If only other versions are left, they replace the entry.
func (s *Service) refetch(own *filespb.File) error {
	_, err := s.fetch(s.ctx, own, own)
	if status.Code(err) == codes.NotFound && own.Kind == filespb.Kind_RECORDING && s.hasOtherVersion(own) {
		s.index.Delete(keyOf(own))
		return nil
	}
	if current, ok := s.index.Get(keyOf(own)); err == nil && (!ok || s.gone(current)) {
		return s.remove(own) // the sweep may have come first
	}
	return err
}

func (s *Service) hasOtherVersion(f *filespb.File) bool {
	return slices.ContainsFunc(s.index.List(markKey(f)), func(row store.Row[*filespb.File]) bool {
		return row.Value.WrittenNs != f.WrittenNs && row.Value.Path != "" && !s.gone(row.Value)
	})
}

func (s *Service) holdsLater(own *filespb.File) bool {
	held, ok := s.index.Get(keyOf(own))
	return ok && compareVersions(held, own) > 0
}

// fetch stores the content of source, unless the two nodes share their directory, and returns the entry of the result.
// That is own, or a protected copy if own's path has other content, which may be that of a later version.
func (s *Service) fetch(ctx context.Context, source, own *filespb.File) (*filespb.File, error) {
	content, err := s.open(ctx, source, true)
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
	length := min(source.Size, blob.SegmentSize)
	want, err := s.readBlock(ctx, source, source.Size-length, length, true)
	return err == nil && s.endsWith(ctx, own, want)
}
