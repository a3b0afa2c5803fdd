package api

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/proto/livekit"
)

// Invoker gives Route.Call access to the server API. Errors are gRPC status errors.
type Invoker func(ctx context.Context, method string, request proto.Message) (proto.Message, error)

// Route is the name of a method, with its request and response types.
type Route[Request, Response proto.Message] string

// These routes are served by rooms.Service.Routes (node/rooms/routes.go).
const (
	CreateRoom       = Route[*livekit.CreateRoomRequest, *livekit.Room]("RoomService/CreateRoom")
	ListRooms        = Route[*livekit.ListRoomsRequest, *livekit.ListRoomsResponse]("RoomService/ListRooms")
	DeleteRoom       = Route[*livekit.DeleteRoomRequest, *livekit.DeleteRoomResponse]("RoomService/DeleteRoom")
	ListParticipants = Route[*livekit.ListParticipantsRequest, *livekit.ListParticipantsResponse](
		"RoomService/ListParticipants")
	GetParticipant = Route[*livekit.RoomParticipantIdentity, *livekit.ParticipantInfo](
		"RoomService/GetParticipant")
	RemoveParticipant = Route[*livekit.RoomParticipantIdentity, *livekit.RemoveParticipantResponse](
		"RoomService/RemoveParticipant")
	MutePublishedTrack = Route[*livekit.MuteRoomTrackRequest, *livekit.MuteRoomTrackResponse](
		"RoomService/MutePublishedTrack")
	UpdateParticipant = Route[*livekit.UpdateParticipantRequest, *livekit.ParticipantInfo](
		"RoomService/UpdateParticipant")
	MoveParticipant = Route[*livekit.MoveParticipantRequest, *livekit.MoveParticipantResponse](
		"RoomService/MoveParticipant")
	SendData = Route[*livekit.SendDataRequest, *livekit.SendDataResponse]("RoomService/SendData")
)

// These routes are served by node/egress/api.go.
const (
	StartRoomCompositeEgress = Route[*livekit.RoomCompositeEgressRequest, *livekit.EgressInfo](
		"Egress/StartRoomCompositeEgress")
	StopEgress = Route[*livekit.StopEgressRequest, *livekit.EgressInfo]("Egress/StopEgress")
	ListEgress = Route[*livekit.ListEgressRequest, *livekit.ListEgressResponse]("Egress/ListEgress")
)

// Call calls the method from within the node.
func (r Route[Request, Response]) Call(ctx context.Context, call Invoker, request Request) (Response, error) {
	answer, err := call(ctx, string(r), request)
	typed, _ := answer.(Response)
	return typed, err
}

type localCallerKey struct{}

// OnBehalfOf returns a context whose in-process calls are attributed to a user in the audit log.
func OnBehalfOf(ctx context.Context, caller, address string) context.Context {
	return context.WithValue(ctx, localCallerKey{}, Call{Caller: caller, Address: address})
}

// Call implements Invoker. The calling feature is responsible for authorization. The call is audited like one from the
// network, and counts against the shares of a room's participants, because browsers cause it.
func (h *Handler) Call(ctx context.Context, name string, request proto.Message) (proto.Message, error) {
	method, ok := h.methods[name]
	if !ok {
		return nil, status.Errorf(codes.Unimplemented, "the server API has no method %s", name)
	}
	who, _ := ctx.Value(localCallerKey{}).(Call)
	x := &exchange{Handler: h, method: method, report: describeRequest(request)}
	x.report.Method, x.report.Caller, x.report.Address = name, who.Caller, who.Address
	x.shares = sharesOf(&auth.Claims{Video: &auth.Grants{RoomJoin: true, Room: x.report.Room}}, nil)

	ctx, cancel := context.WithTimeout(ctx, max(callTimeout, method.timeout))
	defer cancel()
	release, err := x.takeSlot(ctx)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	defer release()
	return x.callAndReport(ctx, request)
}
