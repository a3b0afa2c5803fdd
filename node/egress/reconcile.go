package egress

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/work"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// watchedEnd is what a record said when its recording was ending or had ended.
type watchedEnd struct {
	claim work.Claim
	files results
	seen  time.Time
}

// reconcile undoes the effects of a record that another node's has replaced: it keeps that record's files listed, and
// corrects the webhook events that this node sent for it. Every node watches its own records. It watches the others
// only while a node is down, because a takeover is then more likely, and their writer may fail too.
func (a *arbiter) reconcile(rec *meshpb.Recording, info *livekit.EgressInfo) {
	id, self := info.EgressId, a.cluster.Self()
	now := watchedEnd{claimOf(rec, info), resultsOf(rec, info, nil), time.Now()}
	watch := info.Status >= livekit.EgressStatus_EGRESS_ENDING &&
		(rec.Node == self || len(now.files) > 0 && a.topology.anyDown())
	a.mu.Lock()
	before := a.watched[id]
	delete(a.watched, id)
	if watch && len(a.watched) < maxRecordings {
		a.watched[id] = now
	}
	a.mu.Unlock()
	dropped := slices.DeleteFunc(before.files, func(f *meshpb.RecordingFile) bool {
		return slices.ContainsFunc(now.files, func(kept *meshpb.RecordingFile) bool { return proto.Equal(f, kept) })
	})
	if len(dropped) > 0 {
		if err := a.registry.addFiles(id, dropped); err != nil {
			a.log.Warn("failed to list the files of a recording", "egress", id, "err", err)
		}
	}
	if before.claim.Node == self && rec.Node != self && now.claim.Beats(before.claim) {
		a.registry.repeat(id, before.claim.Ended)
	}
}
