package egress

import (
	"context"
	"slices"
	"time"

	"maille/node/egress/statemachine"
	"maille/node/work"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// This file describes recordings to a work.Watcher.

type watcher = work.Watcher[*meshpb.Recording]

func (s *successor) newWatcher() *watcher {
	return &watcher{
		Cluster: s.cluster, Raft: s.deps.Raft, Unit: s.unit,
		Owners: s.owners, Claimed: s.claimed, Candidates: s.candidates, Take: s.take,
	}
}

func (s *successor) owners() (nodes []string) {
	for _, row := range s.registry.recordings.Find(activeLabel) {
		nodes = append(nodes, row.Value.Node)
	}
	return nodes
}

func (s *successor) claimed(node string) (out []work.Orphan[*meshpb.Recording]) {
	for _, row := range s.registry.recordings.Find(ownerLabel(node)) {
		rec := row.Value
		o := work.Orphan[*meshpb.Recording]{ID: row.ID, Record: rec, Node: rec.Node, Written: time.Unix(0, rec.BeatNs)}
		if rec.FailedBuilds > 0 && rec.Node == "" {
			o.Backoff = buildBackoff.Delay(int(rec.FailedBuilds) - 1)
		}
		if s.runner.job(row.ID) == nil {
			out = append(out, o)
		}
	}
	return out
}

func (s *successor) candidates(rec *meshpb.Recording, known time.Duration) (nodes []string) {
	// A restarted node reads its stored recordings immediately, but rooms only once Raft has a leader.
	if s.deps.Raft.State().Epoch() < rec.RoomEpoch && known < work.ReplicationTimeout {
		return nil
	}
	info := infoOf(rec)
	switch only := onlyOn(rec, currentFile(rec, info)); {
	case s.registry.endTime(rec, info).IsZero():
		nodes = state.ServingNodes(s.topology.room(info.RoomName))
	case only != "" && !s.topology.lost(rec): // an ended recording waits for the node with its chunks
		nodes = []string{only}
	default:
		nodes = s.cluster.Nodes()
	}
	nodes = s.cluster.Succession(nodes)
	if allowed := s.topology.inRegion(rec, info, nodes); len(allowed) > 0 || !s.topology.lost(rec) { // any node can fail a lost recording
		nodes = allowed
	}
	if len(nodes) > 0 { // a build may have failed because of its node
		turn := int(rec.FailedBuilds) % len(nodes)
		nodes = slices.Concat(nodes[turn:], nodes[:turn])
	}
	return s.topology.overloadedLast(nodes)
}

func (s *successor) take(ctx context.Context, rec *meshpb.Recording, mayBeStale bool) {
	info := infoOf(rec)
	if mayBeStale && s.arbiter.adoptNewer(ctx, rec, info) {
		return
	}
	if s.deps.Faults.Unit(fault.Recording, nil, "egress", info.EgressId).Do(func() { s.takeOver(ctx, rec) }) != nil {
		s.registry.failOrphan(rec, statemachine.ReasonPanic, string(statemachine.ReasonPanic))
	}
}
