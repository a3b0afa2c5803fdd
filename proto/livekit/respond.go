package livekit

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"maille/proto/oneof"
)

// Respond wraps body in a SignalResponse. It cannot wrap offers and answers, which share a type, so callers must wrap
// those by hand.
func Respond(body proto.Message) *SignalResponse { return oneof.Set(new(SignalResponse), body) }

// Request wraps body in a SignalRequest, with the same exception as Respond.
func Request(body proto.Message) *SignalRequest { return oneof.Set(new(SignalRequest), body) }

// ServerInfoOf returns the ServerInfo of a connection's first response, and nil for other responses.
func ServerInfoOf(res *SignalResponse) *ServerInfo {
	return cmp.Or(res.GetJoin().GetServerInfo(), res.GetReconnect().GetServerInfo())
}
