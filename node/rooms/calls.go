package rooms

import (
	"context"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/room"
	linkpb "maille/proto/link"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	listRooms cluster.Method[*livekit.ListRoomsRequest, *livekit.ListRoomsResponse] = "ListRooms"
	holdsRoom cluster.Method[*livekit.Room, *livekit.Room]                          = "HoldsRoom"
)

// serveCalls registers the methods through which all nodes reach this node's rooms.
func (s *Service) serveCalls() {
	c := s.mesh.Cluster()
	listRooms.Serve(c, s.listRooms)
	holdsRoom.Serve(c, s.holdsRoom)
	awaitDeletionMethod.Serve(c, s.awaitDeletion)
	findMethod.Serve(c, s.findRoom)
	c.Handle(removeParticipant.name, s.removeWithRevocation)
	for _, m := range []interface{ serve(*Service) }{
		listParticipants, listParticipantsAfter, getParticipant, mutePublishedTrack, updateParticipant,
		updateSubscriptions, performRPC, sendData, moveParticipant, forwardParticipant,
	} {
		m.serve(s)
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
func (s *Service) instanceOrStandby(scope cluster.Scope) *room.Room {
	if r := s.open.find(scope.Room); r != nil && r.Epoch() == scope.Epoch {
		return r
	}
	return nil
}

func (s *Service) holdsRoom(_ context.Context, scope cluster.Scope, _ *livekit.Room) (*livekit.Room, error) {
	if s.instanceOrStandby(scope) == nil {
		return nil, cluster.ErrAbsent
	}
	return new(livekit.Room), nil
}

// sendData handles SendData. A standby accepts it too, and retains the message for the clients that have yet to resume.
func (s *Service) sendData(
	ctx context.Context, scope cluster.Scope, q *livekit.SendDataRequest,
) (*livekit.SendDataResponse, error) {
	if r := s.instanceOrStandby(scope); r != nil {
		return r.API.SendData(ctx, q)
	}
	return nil, cluster.ErrAbsent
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

// removeWithRevocation handles removeParticipant and adds the token revocation to the response. The participant might
// otherwise rejoin through the calling node before the store has replicated the revocation.
func (s *Service) removeWithRevocation(ctx context.Context, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	answer, err := removeParticipant.handler(s)(ctx, call)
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

// enforceRevoked runs on the calling node and enforces what removeWithRevocation added to its response.
func (d dispatcher) enforceRevoked(node string, answer *meshpb.RoomAnswer) {
	list := new(linkpb.Revocations)
	if err := proto.Unmarshal(answer.GetRevoked(), list); err != nil {
		d.service.log.Warn("malformed revocations from a peer", "peer", node, "err", err)
		return
	}
	for _, v := range list.Revocations {
		d.service.cfg.Revocations.Enforce(v)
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
