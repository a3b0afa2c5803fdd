package api

import (
	"context"
	"errors"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/proto/livekit"
)

// Call describes a state-modifying API call for the audit log.
type Call struct {
	Key    string // API key that signed the token
	Caller string // the identity in the token
	Method string // such as RoomService/DeleteRoom
	// Room and Participant are the room and participant named in the request.
	Room, Participant string
	Recording         string // egress ID, if the request has one
	Result            string // ok, or the Twirp error code
}

// withAudit wraps m so that every call is reported to Config.Called. Read-only methods are returned unchanged.
func (h *Handler) withAudit(name string, m Method, c *auth.Claims) Method {
	_, verb, _ := strings.Cut(name, "/")
	if h.cfg.Called == nil || strings.HasPrefix(verb, "List") || strings.HasPrefix(verb, "Get") {
		return m
	}
	call := m.call
	m.call = func(ctx context.Context, request proto.Message) (proto.Message, error) {
		report := describeRequest(request)
		report.Key, report.Caller, report.Method = c.Key, c.Identity, name
		report.Result = twirpCodes[codes.Internal].name // if call panics
		defer func() { h.cfg.Called(report) }()
		answer, err := call(ctx, request)
		report.Result = result(err)
		return answer, err
	}
	return m
}

func result(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return twirpCodes[codes.DeadlineExceeded].name
	}
	if err == nil {
		return "ok"
	}
	return codeOf(err).name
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
	return c
}
