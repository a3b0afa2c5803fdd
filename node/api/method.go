package api

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/auth"
	"maille/proto/livekit"
)

// Method is a single API method.
type Method struct {
	request      func() proto.Message
	missingGrant Grant
	call         func(context.Context, proto.Message) (proto.Message, error)
	// timeout is the timeout of a method that waits for a phone to be answered. It is 0 for all other methods.
	timeout time.Duration
	// unknown is the error of a method that only a Router can answer. It is nil for all other methods.
	unknown error
}

// Within marks a method that waits up to d for a phone to be answered.
func (m Method) Within(d time.Duration) Method {
	m.timeout = d
	return m
}

// waits reports whether the duration of a call depends on a participant or a phone.
func (m Method) waits() bool {
	_, rpc := m.request().(*livekit.PerformRpcRequest)
	return rpc || m.timeout > 0
}

// requestFor returns a request for the rooms that a token names. A token that lacks a grant for this request lacks it
// for every request.
func (m Method) requestFor(g *auth.Grants) proto.Message {
	request := m.request().ProtoReflect()
	for _, f := range roomFields(request) {
		room := g.Room
		if f.Name() == "destination_room" {
			room = g.DestinationRoom
		}
		request.Set(f, protoreflect.ValueOfString(room))
	}
	return request.Interface()
}

func (m Method) checkGrants(g *auth.Grants, request proto.Message) error {
	if missing := m.missingGrant(g, request); missing != "" {
		return refuse(unauthenticated, "the access token lacks the grant %s", missing)
	}
	return nil
}

// Grant checks a token's grants against a request. It returns the name of the missing grant, or "" if the call is
// allowed. The result may depend only on the rooms that the request names.
type Grant func(g *auth.Grants, request proto.Message) string

// NewMethod returns a Method that requires a grant. In is the request type.
func NewMethod[In any, Request interface {
	*In
	proto.Message
}, Response proto.Message](missing Grant, call func(context.Context, Request) (Response, error)) Method {
	return Method{
		request:      func() proto.Message { return Request(new(In)) },
		missingGrant: missing,
		call: func(ctx context.Context, m proto.Message) (proto.Message, error) {
			return call(ctx, m.(Request))
		},
	}
}

// Needs returns a check for one of the grants in LiveKit's API.
func Needs(have func(*auth.Grants) bool, name string) Grant {
	return func(g *auth.Grants, _ proto.Message) string {
		if have(g) {
			return ""
		}
		return name
	}
}

var (
	RoomCreate = Needs(func(g *auth.Grants) bool { return g.RoomCreate }, "roomCreate")
	RoomList   = Needs(func(g *auth.Grants) bool { return g.RoomList }, "roomList")
	RoomRecord = Needs(func(g *auth.Grants) bool { return g.RoomRecord }, "roomRecord")
	SIPAdmin   = Needs(func(g *auth.Grants) bool { return g.SIPAdmin }, "sip.admin")
	SIPCall    = Needs(func(g *auth.Grants) bool { return g.SIPCall }, "sip.call")
)

// RoomAdmin is required for calls that target a single room. The grant is valid only for the room that it names.
func RoomAdmin(g *auth.Grants, request proto.Message) string {
	room := request.(interface{ GetRoom() string }).GetRoom()
	switch {
	case g.RoomAdmin && g.Room == room:
		return ""
	case room == "":
		return "roomAdmin"
	}
	return fmt.Sprintf("roomAdmin for room %.300q", room)
}

// DestinationRoom is required to move or forward a participant to another room.
func DestinationRoom(g *auth.Grants, request proto.Message) string {
	to := request.(interface{ GetDestinationRoom() string }).GetDestinationRoom()
	if missing := RoomAdmin(g, request); missing != "" || g.DestinationRoom == to {
		return missing
	}
	return fmt.Sprintf("destinationRoom %.300q", to)
}
