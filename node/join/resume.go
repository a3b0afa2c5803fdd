package join

import (
	"context"
	"errors"

	"maille/node/signal"
	"maille/placement"
)

// maxResumeAttempts limits the nodes that one resume tries: the one that has the participant, the one that takes it
// over, and each of them once more in case the room has moved.
const maxResumeAttempts = 4

// redirect is the error of a node that does not have the participant of a resume.
type redirect struct {
	node   string // the node that has it
	moving bool   // this node has asked the participant to move
}

func (r *redirect) Error() string {
	if r.moving {
		return "join: this node is moving the participant to another node"
	}
	return "join: the participant is on " + r.node
}

// resume opens the session that a client wants to resume, on the node that has its participant.
// If that node cannot be reached or has asked the participant to move, another node takes over: the
// client's token and its sync_state describe the session.
func (s *Service) resume(ctx context.Context, j *signal.Join) (signal.Session, error) {
	var (
		next     placement.Assignment // without a Node, placement picks one
		avoid    []string
		left     placement.Assignment // the node that asked the participant to move
		takeOver bool
	)
	if r := s.rooms.Find(j.Room); r != nil {
		next.Record = r.Record()
		next.Node, _ = r.Seat(j.Identity, j.ParticipantSid)
	}
	for range maxResumeAttempts {
		if next.Node == "" {
			var err error
			if next, err = s.place(ctx, j, avoid); err != nil {
				if left.Node == "" {
					return nil, placementError(err)
				}
				next = left // no other node can take over
			}
		}
		session, err := s.openSession(ctx, j, next, takeOver)
		if err == nil {
			return session, nil
		}
		to, redirected := errors.AsType[*redirect](err)
		switch {
		case redirected && !to.moving:
			next.Node = to.node
			continue
		case redirected:
			left = next
		default:
			s.log.Warn("resume: media node is unreachable", "room", j.Room, "identity", j.Identity, "media_node", next.Node, "err", err)
		}
		avoid, takeOver = append(avoid, next.Node), true
		next = placement.Assignment{}
	}
	return nil, signal.Unavailable("the session was not found; retry", nil)
}

// seats tells which node serves a participant.
type seats interface {
	Seat(identity, sid string) (node string, moving bool)
	AwaitPeers(context.Context)
}

// checkSeat returns a *redirect if another node has the resuming participant. It waits for the other nodes only if the
// participant is unknown here.
func checkSeat(ctx context.Context, r seats, self string, j *signal.Join) error {
	node, moving := r.Seat(j.Identity, j.ParticipantSid)
	if node == "" {
		r.AwaitPeers(ctx)
		node, moving = r.Seat(j.Identity, j.ParticipantSid)
	}
	switch {
	case moving:
		return &redirect{moving: true}
	case node != "" && node != self:
		return &redirect{node: node}
	}
	return nil
}
