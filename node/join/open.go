package join

import (
	"context"

	"maille/node/room"
	"maille/node/signal"
	"maille/node/telemetry/traces"
	"maille/placement"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// openSession opens the session on the assigned node. A resume fails with a *redirect if that node does not serve the
// participant, unless takeOver is set. With takeOver, the node adopts a participant whose previous node has failed or
// has asked it to move.
func (s *Service) openSession(
	ctx context.Context, j *signal.Join, a placement.Assignment, takeOver bool,
) (signal.Session, error) {
	if s.rooms.Deleted(formerRoom(j)) {
		return s.answerDeleted(ctx, j)
	}
	if j.Reconnect { // the client may be resuming because one of the room's nodes has failed
		s.mesh.ProbeQuiet(state.ServingNodes(a.Record))
	}
	if a.Node != s.self {
		return s.openRemote(ctx, j, a, takeOver)
	}
	r, err := s.openRoom(ctx, j, a.Record)
	if err != nil {
		return nil, err
	}
	return s.openLocal(ctx, j, r, takeOver)
}

// openRemote makes the assigned node call openSession, and forwards the signalling to it.
func (s *Service) openRemote(
	ctx context.Context, j *signal.Join, a placement.Assignment, takeOver bool,
) (signal.Session, error) {
	ctx, cancel := context.WithTimeout(ctx, proxyOpenTimeout)
	defer cancel()
	session, err := s.dialProxy(ctx, a.Node, j, a.Record, takeOver)
	if err != nil {
		return nil, err
	}
	s.log.InfoContext(ctx, "signalling proxied", "room", j.Room, "identity", j.Identity, "media_node", a.Node)
	return session, nil
}

// openRoom returns the room on this node, or errOverloaded if the node or the room has no space for the participant.
func (s *Service) openRoom(ctx context.Context, j *signal.Join, record *meshpb.Room) (*room.Room, error) {
	if isNew(j) {
		if err := s.rooms.Admit(ctx, record); err != nil {
			return nil, errOverloaded
		}
	}
	if !j.Reconnect {
		s.mesh.Placement().KeepOpen(ctx, j.Room)
	}
	if !isNew(j) {
		s.mesh.AwaitFirstLinks(ctx) // the session's record is on another node
	}
	r, err := s.rooms.Open(record)
	if err != nil {
		return nil, err
	}
	if s.mesh.Size() > 1 && !r.Sessions.HasSpace(j.Identity) {
		return nil, errOverloaded
	}
	return r, nil
}

// openLocal creates the session, with what the room knows of the participant's earlier ones.
func (s *Service) openLocal(ctx context.Context, j *signal.Join, r *room.Room, takeOver bool) (signal.Session, error) {
	missedMoveToken := r.Sessions.Recall(ctx, j)
	if missedMoveToken != "" && !j.Reconnect {
		return s.joinMoved(ctx, j, missedMoveToken)
	}
	if j.Reconnect && !takeOver {
		if err := checkSeat(ctx, r.Sessions, s.self, j); err != nil {
			return nil, err
		}
	}
	s.rooms.RestoreOmitted(ctx, r, j)
	j.TraceID = traces.ID(ctx)
	return traced(ctx, j, r.NewSession(j)), nil
}
