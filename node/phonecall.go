package node

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/room"
	"maille/node/sip"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// callPhone answers LiveKit's CreateSIPParticipant. The answer is absent if this node makes no calls.
func (n *Node) callPhone(ctx context.Context, request []byte) (*meshpb.RoomAnswer, error) {
	q := new(livekit.CreateSIPParticipantRequest)
	if err := proto.Unmarshal(request, q); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if n.phone == nil {
		return &meshpb.RoomAnswer{Absent: true}, nil
	}
	info, err := n.phone.Call(ctx, q)
	if errors.Is(err, sip.ErrNoCalls) {
		return &meshpb.RoomAnswer{Absent: true}, nil
	}
	if err != nil {
		return nil, err
	}
	b, err := proto.Marshal(info)
	return &meshpb.RoomAnswer{Answer: b}, err
}

// transferPhone answers LiveKit's TransferSIPParticipant on the node that has the call, or names that node.
func (n *Node) transferPhone(ctx context.Context, in *room.Room, request []byte) (*meshpb.RoomAnswer, error) {
	q := new(livekit.TransferSIPParticipantRequest)
	if err := proto.Unmarshal(request, q); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	switch at, err := in.NodeOf(q.ParticipantIdentity); {
	case err != nil:
		return nil, err
	case at != n.self.Name:
		return &meshpb.RoomAnswer{Node: at}, nil
	case n.phone == nil:
		return nil, status.Errorf(codes.FailedPrecondition, "participant %q does not take part by phone", q.ParticipantIdentity)
	}
	return new(meshpb.RoomAnswer), n.phone.Transfer(ctx, q)
}
