package egress

import (
	"context"
	"time"

	"maille/node/cluster"
	"maille/node/egress/storage"
	"maille/node/work"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// chunkRetention is how long the chunks of a recording that produced no file are kept, on disk and in buckets. It
	// is also how long a recording waits for its storage. The chunks are playable on their own.
	chunkRetention = 7 * 24 * time.Hour
	purgeInterval  = time.Hour
	// purgeDelay is the Delay of the chores in buckets. It must not exceed the wait for the first purge, or a node that
	// starts while a peer is down would skip them for a purgeInterval.
	purgeDelay = work.LinkTimeout
	// leftoverTTL is how long the cluster remembers which chunks to delete. It exceeds chunkRetention in case the
	// storage is unavailable when they expire.
	leftoverTTL = chunkRetention + 2*24*time.Hour
)

// purger deletes what ended recordings have left behind, once it expires.
type purger struct {
	*env
	topology  *topology
	registry  *registry
	workspace *workspace
	runner    *runner
	arbiter   *arbiter
	salvager  *salvager
}

// run periodically deletes the chunks of failed recordings until ctx is done.
func (p *purger) run(ctx context.Context) {
	for wait := work.LinkTimeout; ; wait = purgeInterval {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		deleted, err := storage.Purge(p.workspace.dir, time.Now().Add(-chunkRetention), p.active)
		if err != nil {
			p.log.Warn("cannot delete chunks of failed recordings", "err", err)
		}
		for _, name := range deleted {
			p.log.Info("deleted chunks of failed recording", "egress", name)
		}
		for _, row := range p.registry.leftovers.List("") {
			if info := p.registry.describe(row.Value); info != nil {
				p.resolve(ctx, row.Value, info)
			}
		}
		p.arbiter.expireFinals()
	}
}

// active reports whether a recording is in progress on any node. name is the name under which its chunks are stored.
func (p *purger) active(name string) bool {
	id, _ := parseChunkSetName(name)
	_, info := p.registry.get(id)
	return p.runner.job(id) != nil || info != nil && !ended(info)
}

// resolve has one node salvage the chunks that an ended recording left in its bucket, or delete them once they expire.
func (p *purger) resolve(ctx context.Context, rec *meshpb.Recording, info *livekit.EgressInfo) {
	if p.topology.clockOf(rec).Now().Sub(time.Unix(0, info.EndedAt)) >= chunkRetention {
		if p.cluster.Designated(cluster.Chore{Delay: purgeDelay}) {
			p.purgeBucket(ctx, rec, info)
		}
		return
	}
	inRegion := func(node string) bool { return p.topology.mayProcess(rec, info, node) }
	planned, err := p.workspace.plan(info)
	if err != nil || planned.S3 == nil || !p.cluster.Designated(cluster.Chore{Delay: purgeDelay, Eligible: inRegion}) {
		return
	}
	for file := range currentFile(rec, info) + 1 {
		p.salvager.request(chunkSetName(info.EgressId, file))
	}
}

// purgeBucket deletes a recording's leftover chunks from its bucket, if it has one.
func (p *purger) purgeBucket(ctx context.Context, rec *meshpb.Recording, info *livekit.EgressInfo) {
	planned, err := p.workspace.plan(info)
	if err != nil {
		p.log.Warn("failed to delete recording chunks", "egress", info.EgressId, "err", err)
		return
	}
	done := true
	for file := 0; planned.S3 != nil && file <= currentFile(rec, info); file++ {
		name := chunkSetName(info.EgressId, file)
		to := p.workspace.bucket(planned, name, file, p.unit, func(error) {})
		to.HasChunks = inBucket(rec, file)
		b, err := storage.OpenS3(to)
		if err == nil {
			err = b.Discard(ctx)
			_ = b.Close()
		}
		done = p.noteDeletion(name, err) == nil && done
	}
	if done {
		p.registry.leftovers.Delete(info.EgressId)
	}
}
