package rooms

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/room"
)

// These are the calls between nodes that concern one room. Each has its name on the wire, which must not change, and
// the function that executes it. A new one must also be listed in serveCalls.
var (
	listParticipants      = inRoom("ListParticipants", reads, (*room.API).ListParticipants)
	listParticipantsAfter = inRoom("ListParticipantsAfter", reads, (*room.API).ListParticipantsAfter)
	getParticipant        = inRoom("GetParticipant", reads, (*room.API).GetParticipant)
	removeParticipant     = inRoom("RemoveParticipant", writes, (*room.API).RemoveParticipant)
	mutePublishedTrack    = inRoom("MutePublishedTrack", writes, (*room.API).MutePublishedTrack)
	updateParticipant     = inRoom("UpdateParticipant", writes, (*room.API).UpdateParticipant)
	updateSubscriptions   = inRoom("UpdateSubscriptions", writes, (*room.API).UpdateSubscriptions)
	performRPC            = inRoom("PerformRpc", awaitsClient, (*room.API).PerformRPC)
	sendData              = onNode("SendData", writes, (*Service).sendData)
	moveParticipant       = onNode("MoveParticipant", writes, (*Service).moveParticipant)
	forwardParticipant    = onNode("ForwardParticipant", writes, (*Service).forwardParticipant)
)

// callKind decides a call's timeout, and whether it is retried. See dispatcher.forward.
type callKind int

const (
	writes callKind = iota
	reads
	awaitsClient
	awaitsPhone
)

type method struct {
	name string
	kind callKind
}

// call is a request, with the message that receives its response.
type call struct {
	method
	request, response proto.Message
}

type roomRequest interface {
	proto.Message
	GetRoom() string
}

// roomMethod is a method with the request Q and the response R.
type roomMethod[Q roomRequest, R proto.Message] struct {
	method
	execute func(*Service, context.Context, cluster.Scope, Q) (R, error)
}

// onNode returns a method whose function finds the room itself.
func onNode[Q roomRequest, R proto.Message](
	name string, kind callKind, execute func(*Service, context.Context, cluster.Scope, Q) (R, error),
) roomMethod[Q, R] {
	return roomMethod[Q, R]{method{name, kind}, execute}
}

// inRoom returns a method that the room executes.
func inRoom[Q roomRequest, R proto.Message](
	name string, kind callKind, execute func(*room.API, context.Context, Q) (R, error),
) roomMethod[Q, R] {
	return onNode(name, kind, func(s *Service, ctx context.Context, scope cluster.Scope, q Q) (none R, _ error) {
		r := s.instance(scope)
		if r == nil {
			return none, cluster.ErrAbsent
		}
		return execute(r.API, ctx, q)
	})
}

func (m roomMethod[Q, R]) with(request Q, response R) call { return call{m.method, request, response} }

// via returns the route of a method that concerns one participant.
func (m roomMethod[Q, R]) via(d dispatcher) func(context.Context, Q) (R, error) {
	return func(ctx context.Context, q Q) (R, error) {
		response := cluster.NewMessage[R]()
		return response, d.callOccupied(ctx, q.GetRoom(), m.with(q, response))
	}
}

func (m roomMethod[Q, R]) serve(s *Service) { s.mesh.Cluster().Handle(m.name, m.handler(s)) }

// handler executes the method for the calling node. Reads ignore the participants of failed nodes.
func (m roomMethod[Q, R]) handler(s *Service) cluster.Handler {
	return cluster.Method[Q, R](m.name).Handler(func(ctx context.Context, scope cluster.Scope, q Q) (R, error) {
		response, err := m.execute(s, ctx, scope, q)
		elsewhere, redirected := errors.AsType[*room.ElsewhereError](err)
		partial, incomplete := errors.AsType[*room.IncompleteError](err)
		switch {
		case redirected:
			err = &cluster.Redirect{Node: elsewhere.Node}
		case errors.Is(err, room.ErrNotExecuted):
			err = cluster.ErrAbsent
		case incomplete && m.kind == reads:
			failed := s.mesh.Cluster().ConfirmDown(ctx, partial.Nodes)
			if failed {
				err = partial.Otherwise
			}
		}
		return response, err
	})
}
