package egress

import (
	"context"
	"errors"

	"google.golang.org/grpc/status"

	"maille/node/egress/plan"
	"maille/node/egress/statemachine"
	meshpb "maille/proto/mesh"
)

// successor turns an orphan into a job on this node, or fails it.
type successor struct {
	*env
	topology  *topology
	registry  *registry
	workspace *workspace
	runner    *runner
	arbiter   *arbiter
}

// takeOver continues the recording of a failed node. If the recording was already ending or its room has closed,
// takeOver only finishes the file.
func (s *successor) takeOver(ctx context.Context, rec *meshpb.Recording) {
	info := s.registry.describe(rec)
	log := s.log.With("room", info.RoomName, "egress", info.EgressId)
	if !s.topology.mayProcess(rec, info, s.cluster.Self()) {
		if s.topology.lost(rec) {
			s.registry.failOrphan(rec, statemachine.ReasonFailed, "no node came back in the regions that the room allows")
		}
		return
	}
	own := s.withCrashes(rec, info.EgressId)
	if hopeless(own) || tooManyCrashes(own) && s.registry.endTime(rec, info).IsZero() {
		s.registry.failOrphan(own, statemachine.ReasonCrashes, crashesError(own, info))
		return
	}
	p, err := s.workspace.plan(info)
	if err == nil {
		err = s.workspace.checkCapable(p)
	}
	if err != nil {
		log.Info("cannot take over recording from failed node", "media_node", rec.Node, "err", status.Convert(err).Message())
		return
	}
	former, self := rec.Node, s.cluster.Self()
	only := onlyOn(rec, currentFile(rec, info))
	if i := currentFile(rec, info); otherDefault(p, rec) && only == "" && i < len(own.OnlyOn) {
		only, own.OnlyOn[i] = former, former
	}
	separateFile := p.File && only != self && (only != "" || otherDefault(p, rec))
	finished := fileStartedAt(info, rec.OriginNs).GetFilename() != "" // by this node, when it handed the recording over
	unstarted := rec.OriginNs == 0 && len(info.FileResults) > 0
	s.topology.stamp(own, s.topology.clockOf(rec))
	own.Node, own.Term = self, rec.Term+1
	j := s.runner.newJob(p, info, own)
	room := s.topology.room(info.RoomName)
	if j.ended = s.registry.endTime(rec, info); !j.ended.IsZero() {
		room = nil
	} else {
		j.roomState.latest.Layout = s.registry.lastCommand(info.EgressId).GetLayout()
	}
	if room != nil {
		separateFile = separateFile || finished
	} else if finished || unstarted { // the other node has nothing to add
		separateFile = false
	}
	if separateFile && room == nil {
		if s.topology.lost(rec) {
			s.registry.failOrphan(rec, statemachine.ReasonFailed, "node "+only+", which has the recording on its disk, did not come back")
		}
		return
	}
	if separateFile {
		own.OriginNs, own.FileName = 0, "" // continue in a second file
		j.file = currentFile(own, info)
	}
	s.noteAttempt(ctx, rec, info.EgressId)
	if err = j.launch(ctx, room); errors.Is(err, errPanic) {
		s.registry.failOrphan(rec, statemachine.ReasonPanic, string(statemachine.ReasonPanic))
		return
	}
	if err == nil {
		if err = s.registry.checkOrphaned(rec, info.EgressId); err == nil {
			err = s.runner.add(j)
		}
		if err != nil {
			j.abort()
		}
	}
	if err != nil {
		s.registry.attempts.Delete(s.attemptID(info.EgressId))
		log.Warn("cannot take over recording from failed node", "media_node", former, "err", err)
		return
	}
	log.Info("took over recording from failed node", "media_node", former)
	s.runner.onCommand(info.EgressId) // a command may have arrived during the takeover
}

// otherDefault reports whether a recording's chunks are not in this node's default storage, but in another node's. That
// happens while a change of record.s3 is rolled out.
func otherDefault(p *plan.Plan, rec *meshpb.Recording) bool {
	return rec.DefaultStorage != p.DefaultStorage && (rec.DefaultStorage != "" || rec.OriginNs > 0)
}
