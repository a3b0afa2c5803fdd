package egress

import (
	"context"
	"maps"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/egress/statemachine"
	"maille/node/work"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// During a partition, a node on each side can run the same recording. When the partition heals, the store keeps the
// later write, which may come from the node that should lose the conflict. The code in this file and job.write restore
// the winning record.

func claimOf(rec *meshpb.Recording, info *livekit.EgressInfo) work.Claim {
	return work.Claim{Term: int64(rec.Term), Node: rec.Node, Ended: ended(info)}
}

// claim returns the claim of the job's record, also after the job has released it.
func (j *job) claim(ended bool) work.Claim {
	return work.Claim{Term: int64(j.record.Term), Node: j.env.cluster.Self(), Ended: ended}
}

// arbiter restores the winning record of a recording that has no job on this node.
type arbiter struct {
	*env
	topology *topology
	registry *registry

	mu sync.Mutex // guards the fields below
	// finals holds the final records of recordings that ended after a takeover, by egress ID.
	finals map[string]*meshpb.Recording
	// watched holds the recordings that have ended here, but that another node may still be running, by egress ID.
	watched map[string]watchedEnd
}

// defendEnd restores the final record of a recording that ended after a takeover, if a late write from a previous owner
// has overwritten it. Every node does this, because the job that wrote the final record has exited and its node may be
// down.
func (a *arbiter) defendEnd(rec *meshpb.Recording, info *livekit.EgressInfo) {
	a.mu.Lock()
	final := a.finals[info.EgressId]
	revived := final != nil && work.Claim{Term: int64(final.Term), Ended: true}.Beats(claimOf(rec, info))
	if final != nil && misjudged(final, info) {
		final, revived = proto.CloneOf(final), true
		final.Term = rec.Term + 1
	}
	switch {
	case revived:
	case ended(info) && rec.Term > 0 && (final != nil || len(a.finals) < maxInterrupted):
		a.finals[info.EgressId] = rec
	default:
		delete(a.finals, info.EgressId)
	}
	a.mu.Unlock()
	if !revived {
		return
	}
	if err := a.registry.put(final, infoOf(final)); err != nil {
		a.log.Warn("failed to restore the state of an ended recording", "egress", info.EgressId, "err", err)
	}
}

// misjudged reports whether a node that was cut off has given up a recording, which had in fact completed.
func misjudged(final *meshpb.Recording, later *livekit.EgressInfo) bool {
	info, crashes := infoOf(final), statemachine.ReasonCrashes.Details()
	return info.GetStatus() == livekit.EgressStatus_EGRESS_COMPLETE && info.Details != crashes && later.Details == crashes
}

// expireFinals drops the saved final record of a recording once all of its earlier records must have expired.
func (a *arbiter) expireFinals() {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.finals, func(_ string, rec *meshpb.Recording) bool { return time.Since(time.Unix(0, rec.BeatNs)) > activeTTL })
	maps.DeleteFunc(a.watched, func(_ string, w watchedEnd) bool { return time.Since(w.seen) > endedTTL })
}

// getMethod fetches a node's record of a recording by egress ID.
const getMethod cluster.Method[*livekit.EgressInfo, *meshpb.Recording] = "GetRecording"

func (a *arbiter) answerGet(_ context.Context, _ cluster.Scope, q *livekit.EgressInfo) (*meshpb.Recording, error) {
	rec, ok := a.registry.recordings.Get(q.EgressId)
	if !ok {
		return nil, cluster.ErrAbsent
	}
	if stampOf(rec).Known(a.cluster) { // for Stamp.Learn
		a.topology.stamp(rec, a.topology.clockOf(rec))
	}
	return rec, nil
}

// adoptNewer asks the peers for their records of a recording. If one of them beats rec, adoptNewer stores it and
// returns true. This is needed because a node that was down otherwise learns of the writes it missed only through Raft,
// which may be lagging or have no quorum.
func (a *arbiter) adoptNewer(ctx context.Context, rec *meshpb.Recording, info *livekit.EgressInfo) bool {
	ctx, cancel := context.WithTimeout(ctx, cluster.ReachTimeout)
	defer cancel()
	peers := a.cluster.Peers()
	answers := make([]*meshpb.Recording, len(peers))
	var wg sync.WaitGroup
	for i, peer := range peers {
		a.unit.Go(&wg, func() {
			answers[i], _ = getMethod.Call(ctx, a.cluster, peer, cluster.Scope{}, &livekit.EgressInfo{EgressId: info.EgressId})
		})
	}
	wg.Wait()
	best, bestInfo := rec, info
	for i, answer := range answers {
		if answer.GetClockNode() == peers[i] {
			stampOf(rec).Learn(a.cluster, stampOf(answer))
		}
		if theirs := infoOf(answer); theirs.GetEgressId() == info.EgressId && claimOf(answer, theirs).Beats(claimOf(best, bestInfo)) {
			best, bestInfo = answer, theirs
		}
	}
	if best == rec {
		return false
	}
	if err := a.registry.put(best, bestInfo); err != nil {
		a.log.Warn("failed to store a peer's state of a recording", "egress", info.EgressId, "err", err)
	}
	return true
}
