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
	tick := time.NewTicker(purgeInterval)
	defer tick.Stop()
	for {
		deleted, err := storage.Purge(s.cfg.Dir, s.cfg.Node.Now().Add(-chunkRetention), s.active)
		if err != nil {
			s.cfg.Log.Warn("cannot delete chunks of failed recordings", "err", err)
		}
		for _, name := range deleted {
			s.cfg.Log.Info("deleted chunks of failed recording", "egress", name)
		}
		for _, r := range s.cfg.Shared.List(leftoverPrefix) {
			if rec, info := s.decode(r.Value); info != nil && s.shouldPurge(info) {
				s.purgeBucket(ctx, r.Key, rec, info)
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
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
	return s.cfg.Node.Now().Sub(time.Unix(0, info.EndedAt)) >= kept && s.cfg.Node.Self() <= slices.Min(append(s.cfg.Node.Peers(), s.cfg.Node.Self()))
}

// purgeBucket deletes a recording's leftover chunks from its bucket, if it has one.
func (s *Service) purgeBucket(ctx context.Context, key string, rec *meshpb.Recording, info *livekit.EgressInfo) {
	plan, err := planOf(info)
	for file := 0; err == nil && plan.s3 != nil && file <= currentFile(rec, info); file++ {
		var b *storage.S3
		if b, err = storage.OpenS3(s.bucket(plan, chunkSetName(info.EgressId, file), file, func(error) {})); err == nil {
			err = b.Discard(ctx)
			_ = b.Close()
		}
	}
	if err != nil {
		s.cfg.Log.Warn("failed to delete recording chunks", "egress", info.EgressId, "err", err)
		return
	}
	s.cfg.Shared.Delete(key)
}

// saveLeftover saves an ended recording together with its storage credentials, so that its leftover chunks can be
// deleted later.
func (s *Service) saveLeftover(rec *meshpb.Recording, info *livekit.EgressInfo) {
	out := proto.CloneOf(rec)
	b, err := proto.Marshal(info)
	if err == nil {
		out.Info = b
		b, err = proto.Marshal(out)
	}
	if err == nil {
		err = s.cfg.Shared.Put(leftoverPrefix+info.EgressId, b, leftoverTTL)
	}
	if err != nil {
		s.cfg.Log.Warn("failed to schedule recording for cleanup; delete its chunks manually", "egress", info.EgressId, "err", err)
	}
}

// getWithCredentials returns an active or ended recording, including its storage credentials if they are still needed.
func (s *Service) getWithCredentials(id string) (*meshpb.Recording, *livekit.EgressInfo) {
	if b, ok := s.cfg.Shared.Get(leftoverPrefix + id); ok {
		return s.decode(b)
	}
	return s.get(id)
}
