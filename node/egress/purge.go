package egress

import (
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/storage"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// chunkRetention is how long the chunks of a recording that produced no file are kept, on disk and in buckets. It
	// is also how long a recording waits for its storage. The chunks are playable on their own.
	chunkRetention = 7 * 24 * time.Hour
	purgeInterval  = time.Hour
	// leftoverTTL is how long the cluster remembers which chunks to delete. It exceeds chunkRetention in case the
	// storage is unavailable when they expire.
	leftoverTTL = chunkRetention + 2*24*time.Hour
)

// purge periodically deletes the chunks of failed recordings until ctx is done.
func (s *Service) purge(ctx context.Context) {
	for wait := linkTimeout; ; wait = purgeInterval {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		deleted, err := storage.Purge(s.dir, time.Now().Add(-chunkRetention), s.active)
		if err != nil {
			s.log.Warn("cannot delete chunks of failed recordings", "err", err)
		}
		for _, name := range deleted {
			s.log.Info("deleted chunks of failed recording", "egress", name)
		}
		for _, row := range s.leftovers.List("") {
			if info := s.describe(row.Value); info != nil && s.shouldPurge(info) {
				s.purgeBucket(ctx, row.Value, info)
			}
		}
		s.expireFinals()
	}
}

// active reports whether a recording is in progress on any node. name is the name under which its chunks are stored.
func (s *Service) active(name string) bool {
	id, _, _ := strings.Cut(name, ".")
	_, info := s.get(id)
	return s.job(id) != nil || info != nil && !ended(info)
}

// missingFile reports whether a recording lacks a file that some node may still produce.
func missingFile(info *livekit.EgressInfo) bool {
	return slices.ContainsFunc(info.FileResults, func(f *livekit.FileInfo) bool { return f.Filename == "" })
}

// shouldPurge reports whether this node should now delete the chunks that an ended recording left in its bucket.
func (s *Service) shouldPurge(info *livekit.EgressInfo) bool {
	kept := time.Duration(0)
	if missingFile(info) {
		kept = chunkRetention
	}
	return time.Since(time.Unix(0, info.EndedAt)) >= kept && s.cluster.Successor(s.cluster.Nodes()) == s.cluster.Self()
}

// purgeBucket deletes a recording's leftover chunks from its bucket, if it has one.
func (s *Service) purgeBucket(ctx context.Context, rec *meshpb.Recording, info *livekit.EgressInfo) {
	p, err := s.plan(info)
	for file := 0; err == nil && p.S3 != nil && file <= currentFile(rec, info); file++ {
		var b *storage.S3
		if b, err = storage.OpenS3(s.bucket(p, chunkSetName(info.EgressId, file), file, s.unit, func(error) {})); err == nil {
			err = b.Discard(ctx)
			_ = b.Close()
		}
	}
	if err != nil {
		s.log.Warn("failed to delete recording chunks", "egress", info.EgressId, "err", err)
		return
	}
	s.leftovers.Delete(info.EgressId)
}

// saveLeftover saves an ended recording together with its storage credentials, so that its leftover chunks can be
// deleted later.
func (s *Service) saveLeftover(rec *meshpb.Recording, info *livekit.EgressInfo) {
	out := proto.CloneOf(rec)
	var err error
	if out.Info, err = proto.Marshal(info); err == nil {
		err = s.leftovers.Put(info.EgressId, out)
	}
	if err != nil {
		s.log.Warn("failed to schedule recording for cleanup; delete its chunks manually", "egress", info.EgressId, "err", err)
	}
}

// getWithCredentials returns an active or ended recording, including its storage credentials if they are still needed.
func (s *Service) getWithCredentials(id string) (*meshpb.Recording, *livekit.EgressInfo) {
	if rec, ok := s.leftovers.Get(id); ok {
		return rec, s.describe(rec)
	}
	return s.get(id)
}
