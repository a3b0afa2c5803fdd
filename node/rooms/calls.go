package rooms

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/cluster"
	"maille/node/room"
	linkpb "maille/proto/link"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	listRoomsMethod cluster.Method[*livekit.ListRoomsRequest, *livekit.ListRoomsResponse]                   = "ListRooms"
	forwardMethod   cluster.Method[*livekit.ForwardParticipantRequest, *livekit.ForwardParticipantResponse] = "ForwardParticipant"
)

// serveCalls registers the methods that package api calls to reach this node's rooms.
func (s *Service) serveCalls() {
	c := s.mesh.Cluster()
	listRoomsMethod.Serve(c, s.listRooms)
	awaitDeletionMethod.Serve(c, s.awaitDeletion)
	findMethod.Serve(c, s.findRoom)
	forwardMethod.Serve(c, s.forwardParticipant)
	c.Handle("RemoveParticipant", s.removeParticipant)
	c.Handle("HoldsRoom", s.holdsRoom)
	c.Handle("SendData", s.sendData)
	c.Handle("MoveParticipant", s.moveParticipant)
	for _, method := range []string{
		"ListParticipants", "ListParticipantsAfter", "GetParticipant", "MutePublishedTrack", "UpdateParticipant", "UpdateSubscriptions",
		"PerformRpc",
	} {
		c.Handle(method, s.callRoom)
	}
}

// instance returns the room instance that a call's scope identifies, or nil if that instance is not open on this node.
func (s *Service) instance(scope cluster.Scope) *room.Room {
	if r := s.Find(scope.Room); r != nil && r.Epoch() == scope.Epoch {
		return r
	}
	return nil
}

// instanceOrStandby is like instance, but also returns a standby.
func (s *Service) instanceOrStandby(call *meshpb.RoomCall) *room.Room {
	if r := s.open.find(call.Room); r != nil && r.Epoch() == call.Epoch {
		return r
	}
	return nil
}

func (s *Service) holdsRoom(_ context.Context, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	return &meshpb.RoomAnswer{Absent: s.instanceOrStandby(call) == nil}, nil
}

// sendData handles SendData. A standby accepts it too, and retains the message for the clients that have yet to resume.
func (s *Service) sendData(ctx context.Context, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	if r := s.instanceOrStandby(call); r != nil {
		return r.Call(ctx, call.Method, call.Request)
	}
	return &meshpb.RoomAnswer{Absent: true}, nil
}

// RequireLocal implements feature.Rooms.
func (s *Service) RequireLocal(scope cluster.Scope, identity string) error {
	r := s.instance(scope)
	if r == nil {
		return cluster.ErrAbsent
	}
	node, err := r.NodeOf(identity)
	if err == nil && node != s.cfg.Config.Name {
		return &cluster.Redirect{Node: node}
	}
	return err
}

// callRoom passes a RoomService call to the target room. Read-only calls ignore the participants of failed nodes.
func (s *Service) callRoom(ctx context.Context, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	r := s.instance(cluster.Scope{Room: call.Room, Epoch: call.Epoch})
	if r == nil {
		return &meshpb.RoomAnswer{Absent: true}, nil
	}
	answer, err := r.Call(ctx, call.Method, call.Request)
	if partial, ok := errors.AsType[*room.IncompleteError](err); ok && api.ReadOnly(call.Method) && s.mesh.Cluster().ConfirmDown(ctx, partial.Nodes) {
		err = partial.Otherwise
	}
	return answer, err
}

// removeParticipant handles RemoveParticipant and adds the token revocation to the response. The participant might
// otherwise rejoin through the calling node before the store has replicated the revocation.
func (s *Service) removeParticipant(ctx context.Context, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	answer, err := s.callRoom(ctx, call)
	if err != nil || answer.Absent {
		return answer, err
	}
	request := new(livekit.RoomParticipantIdentity)
	if err := proto.Unmarshal(call.Request, request); err != nil {
		return nil, err
	}
	if v, ok := s.cfg.Revocations.Get(call.Room, request.Identity); ok {
		answer.Revoked, err = proto.Marshal(&linkpb.Revocations{Revocations: []*linkpb.Revocation{v}})
	}
	return answer, err
}

// enforceRevoked runs on the calling node and enforces the revocations that removeParticipant added to its response.
func (s *Service) enforceRevoked(node string, answer *meshpb.RoomAnswer) {
	list := new(linkpb.Revocations)
	if err := proto.Unmarshal(answer.GetRevoked(), list); err != nil {
		s.log.Warn("malformed revocations from a peer", "peer", node, "err", err)
		return
	}
	for _, v := range list.Revocations {
		s.cfg.Revocations.Enforce(v)
	}
}

func (s *Service) listRooms(_ context.Context, _ cluster.Scope, request *livekit.ListRoomsRequest) (*livekit.ListRoomsResponse, error) {
	out := new(livekit.ListRoomsResponse)
	for _, name := range request.Names {
		if r := s.Find(name); r != nil {
			if info := r.Info(); info != nil {
				info.Metadata = "" // the caller has it in the room's record
				out.Rooms = append(out.Rooms, info)
			}
		}
	}
	return out, nil
}
