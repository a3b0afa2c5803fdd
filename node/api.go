package node

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/room"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

func (n *Node) verifyAPI(token string) (*auth.Claims, error) {
	c, err := n.verifier.Verify(token)
	switch {
	case err != nil:
		return nil, err
	case c.Staying:
		return nil, &auth.Error{Kind: auth.WithdrawnKey}
	}
	return c, n.revoked.check(c)
}

// roomsServer carries out calls that other nodes forward.
type roomsServer struct {
	meshrpc.UnimplementedRoomsServer
	n *Node
}

func (a *roomsServer) Call(ctx context.Context, c *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	a.n.placement.CatchUp(ctx, c.Index)
	switch c.Method {
	case "ListRooms":
		return a.listRooms(c.Request)
	case hearsMethod:
		return a.n.witness(string(c.Request)), nil
	case beginRecording:
		return a.n.begunRecording(ctx, c.Request)
	case api.CallMethod:
		return a.n.callPhone(ctx, c.Request)
	}
	r := a.n.rooms.find(c.Room)
	if r == nil || r.Epoch() != c.Epoch {
		return &meshpb.RoomAnswer{Absent: true}, nil
	}
	if c.Method == "ForwardParticipant" {
		return a.n.forwardParticipant(ctx, r, c.Request)
	}
	if c.Method == api.TransferMethod {
		return a.n.transferPhone(ctx, r, c.Request)
	}
	answer, err := r.Call(ctx, c.Method, c.Request)
	if partial, ok := errors.AsType[*room.IncompleteError](err); ok && api.ReadOnly(c.Method) && a.n.allFailed(ctx, partial.Nodes) {
		err = partial.Otherwise
	}
	if err == nil && c.Method == "RemoveParticipant" {
		err = a.n.revoked.answer(answer, c.Room, c.Request)
	}
	return answer, err
}

func (a *roomsServer) listRooms(request []byte) (*meshpb.RoomAnswer, error) {
	l, out := new(livekit.ListRoomsRequest), new(livekit.ListRoomsResponse)
	if err := proto.Unmarshal(request, l); err != nil {
		return nil, err
	}
	for _, name := range l.Names {
		if r := a.n.rooms.find(name); r != nil {
			out.Rooms = append(out.Rooms, r.Info())
		}
	}
	b, err := proto.Marshal(out)
	return &meshpb.RoomAnswer{Answer: b}, err
}
