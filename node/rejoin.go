package node

import (
	"context"
	"errors"

	"maille/node/signal"
	"maille/placement"
)

// maxRejoin limits the nodes that one resume tries: the one that has the participant and the one
// that takes it over, and each of them once more in case the room moved meanwhile.
const maxRejoin = 4

// redirect is the error of a node that does not have the participant of a resume.
type redirect struct {
	node   string // the node that has it
	moving bool   // this node sent the participant to another one
}

func (r *redirect) Error() string {
	if r.moving {
		return "node: this node sent the participant to another one"
	}
	return "node: the participant is on " + r.node
}

// rejoin opens the session that a client wants to resume, on the node that has its participant.
// If that node cannot be reached or has sent the participant away, another node takes over: the
// client's token and its sync_state describe the session.
func (n *Node) rejoin(ctx context.Context, j *signal.Join) (signal.Session, error) {
	var (
		next     placement.Assignment // without a Node, placement picks one
		avoid    []string
		left     placement.Assignment // the node that sent the participant away
		takeOver bool
	)
	if r := n.rooms.find(j.Room); r != nil {
		next.Record = r.Record()
		next.Node, _ = r.Seat(j.Identity, j.ParticipantSid)
	}
	for range maxRejoin {
		if next.Node == "" {
			var err error
			if next, err = n.place(ctx, j, avoid); err != nil {
				if left.Node == "" {
					return nil, n.refuse(err)
				}
				next = left // no other node can take over
			}
		}
		s, err := n.openSession(ctx, j, next, takeOver)
		if err == nil {
			return s, nil
		}
		to, redirected := errors.AsType[*redirect](err)
		switch {
		case redirected && !to.moving:
			next.Node = to.node
			continue
		case redirected:
			left = next
		default:
			n.log.Warn("resume: a node cannot be reached", "room", j.Room, "identity", j.Identity, "media_node", next.Node, "err", err)
		}
		avoid, takeOver = append(avoid, next.Node), true
		next = placement.Assignment{}
	}
	return nil, signal.Unavailable("the session was not found; try again", nil)
}

// seats is what a room knows of where its participants are.
type seats interface {
	Seat(identity, sid string) (node string, moving bool)
	AwaitPeers(context.Context)
}

// checkSeat returns a *redirect if another node has the participant of a resume. It waits for the other nodes
// only if this one knows of no such participant.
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
