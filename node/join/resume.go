package join

import (
	"context"
	"errors"

	"maille/node/signal"
	"maille/placement"
)

// maxResumeAttempts limits the number of attempts in one resume. It allows one attempt at the node that serves the
// participant, one at the node that takes over, and a retry of each in case the room has moved.
const maxResumeAttempts = 4

// redirect is the error that a node returns when it cannot resume a participant's session itself.
type redirect struct {
	node   string // the node that serves the participant
	moving bool   // this node has asked the participant to move
}

func (r *redirect) Error() string {
	if r.moving {
		return "join: this node is moving the participant to another node"
	}
	return "join: the participant is on " + r.node
}

// resume reopens a client's session on the node that serves the participant. If that node is unreachable or has asked
// the participant to move, another node takes over and rebuilds the session from the client's token and sync_state.
func (s *Service) resume(ctx context.Context, j resolved) (signal.Session, error) {
	var (
		next     placement.Assignment // if Node is empty, placement picks one
		avoid    []string
		left     placement.Assignment // the node that asked the participant to move
		returned bool                 // the resume has already been retried on the node in left
		takeOver bool
	)
	if r := s.rooms.Find(j.Room); r != nil {
		next.Record = r.Record()
		next.Node, _ = r.Sessions.Seat(j.Identity, j.ParticipantSid)
	}
	for range maxResumeAttempts {
		if next.Node == "" {
			var err error
			switch next, err = s.placeResume(ctx, j, avoid); {
			case err != nil && left.Node == "":
				return nil, placementError(err)
			case err != nil,
				left.Node != "" && !returned && s.doubtful(j.Join, next.Node) && !s.doubtful(j.Join, left.Node):
				next, returned = left, true // no other node can take over
			}
		}
		session, err := s.openSession(ctx, j.Join, next, takeOver)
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

// placeResume is like placeReachable, but stops waiting for a leader that becomes unresponsive.
func (s *Service) placeResume(ctx context.Context, j resolved, avoid []string) (placement.Assignment, error) {
	if leader := s.mesh.UntilHung(s.mesh.Raft().Leader()); leader.Err() == nil {
		attempt, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(leader, cancel)()
		if a, err := s.placeReachable(attempt, j, avoid); err == nil || leader.Err() == nil {
			return a, err
		}
	}
	return s.placeReachable(ctx, j, avoid)
}

// leaderAvailable reports whether this node receives data from the leader and from a majority of the nodes. A leader
// takes seconds to notice that it has lost its quorum.
func (s *Service) leaderAvailable() bool {
	heard := 1
	for _, peer := range s.mesh.Peers() {
		if s.mesh.Cluster().Health(peer).Responsive() {
			heard++
		}
	}
	return 2*heard > len(s.mesh.Members().Nodes) && s.mesh.Cluster().Health(s.mesh.Raft().Leader()).Responsive()
}

// seats looks up which node serves a participant.
type seats interface {
	Seat(identity, sid string) (node string, moving bool)
	AwaitPeers(context.Context)
}

// checkSeat returns a *redirect if another node serves the resuming participant. It waits for the other nodes to report
// their participants only if this node does not know the participant.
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
