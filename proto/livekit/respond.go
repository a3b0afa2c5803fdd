package livekit

import (
	"google.golang.org/protobuf/proto"

	"maille/proto/oneof"
)

// Respond wraps body in a SignalResponse. It cannot wrap offers and answers, which share a type, so callers must wrap
// those by hand.
func Respond(body proto.Message) *SignalResponse { return oneof.Set(new(SignalResponse), body) }
