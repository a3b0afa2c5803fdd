package meet

import (
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
)

// This file refuses the presets and the server API calls that an end-to-end encrypted meeting excludes. Package rights
// lists the routes that it excludes, and package admission keeps other clients out. Secrecy does not depend on any of
// this, because the pages send nothing in the clear. A refusal replaces a feature that would fail silently.

// checkEncryptable takes the presets that a request turns on.
func checkEncryptable(webinar, chatHistory bool) error {
	switch {
	case webinar:
		return webapi.Excluded(rights.Webinars)
	case chatHistory:
		return webapi.Excluded(rights.ChatHistory)
	}
	return nil
}

// mediaMethods are the prefixes of the server API methods that bring another client into a room, or take its media out.
var mediaMethods = []string{
	"Egress/Start", "Ingress/Create", "Ingress/Update", "SIP/Create", "SIP/Update", "AgentDispatchService/Create",
	"RoomService/ForwardParticipant", "RoomService/MoveParticipant",
}

// CheckRoomCall is api.Config.CheckRoom.
func CheckRoomCall(method, room string) error {
	id, isMeeting := directory.MeetingID(room)
	if !isMeeting || !directory.Encrypted(id) ||
		!slices.ContainsFunc(mediaMethods, func(prefix string) bool { return strings.HasPrefix(method, prefix) }) {
		return nil
	}
	return status.Errorf(codes.FailedPrecondition,
		"room %q belongs to an end-to-end encrypted meeting, whose media only its participants' pages can read", room)
}
