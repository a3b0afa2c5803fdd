package livekit

import (
	"google.golang.org/protobuf/proto"

	"maille/proto/oneof"
)

// Respond wraps body in a SignalResponse. It cannot wrap offers and answers, which share a type, so callers must wrap
// those by hand.
func Respond(body proto.Message) *SignalResponse { return oneof.Set(new(SignalResponse), body) }

// Request wraps body in a SignalRequest, with the same exception as Respond.
func Request(body proto.Message) *SignalRequest { return oneof.Set(new(SignalRequest), body) }
