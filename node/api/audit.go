package api

import (
	"context"
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// Call describes an API call for the audit log.
type Call struct {
	Key     string // API key that signed the token
	Caller  string // the identity in the token
	User    string // the ID of a user of the meeting service
	Address string // the caller's IP address
	Method  string // such as RoomService/DeleteRoom
	// Room and Participant are the room and participant named in the request. If the request was refused unread, Room
	// is the room in the token.
	Room, Participant string
	Recording         string // egress ID, if the request has one
	Ingress           string // ingress ID, if the request has one
	Result            string // ok, or the Twirp error code
	Reason            string // why the call was refused
}

// callAndReport calls the method, and reports the call to Config.Called unless the method is read-only.
func (x *exchange) callAndReport(ctx context.Context, request proto.Message) (proto.Message, error) {
	if x.cfg.Called == nil || ReadOnly(x.report.Method) {
		return x.method.call(ctx, request)
	}
	x.report.Result = internal.name // if the method panics
	defer func() { x.cfg.Called(x.report) }()
	answer, err := x.method.call(ctx, request)
	x.report.Result = "ok"
	if err != nil {
		x.report.Result = codeOf(err).name
	}
	return answer, err
}

// ReadOnly reports whether a method, named "Service/Method", changes nothing.
func ReadOnly(method string) bool {
	_, verb, _ := strings.Cut(method, "/")
	return strings.HasPrefix(verb, "List") || strings.HasPrefix(verb, "Get")
}

func describeRequest(request proto.Message) (c Call) {
	switch r := request.(type) {
	case *livekit.CreateRoomRequest:
		c.Room = r.Name
	case interface{ GetRoom() string }:
		c.Room = r.GetRoom()
	case interface{ GetRoomName() string }:
		c.Room = r.GetRoomName()
	case interface{ GetEgressId() string }:
		c.Recording = r.GetEgressId()
	}
	switch r := request.(type) {
	case interface{ GetIdentity() string }:
		c.Participant = r.GetIdentity()
	case interface{ GetParticipantIdentity() string }:
		c.Participant = r.GetParticipantIdentity()
	}
	if r, ok := request.(interface{ GetIngressId() string }); ok {
		c.Ingress = r.GetIngressId()
	}
	return c
}
