// Package events derives LiveKit server events, which backends receive as webhooks, from roster changes: participants
// joining and leaving, and tracks being published.
//
// Every node that has the room open derives the same events with the same IDs. The session's owner publishes them. The
// other nodes witness them, and repeat them if the owner fails.
//
//   - room.go follows the roster of one room.
//   - log.go holds the sessions of all rooms on a node, because a session may have to be reported after its room has closed.
//   - missing.go decides when a session that has disappeared is reported as having left.
//
// A partition cannot be told from a failure, so such a report can be wrong. Its author leaves a note in the cluster's
// store. An owner that finds a note for a connected client reports it as joined again, with the next generation of IDs.
package events

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// Event names, matching LiveKit's.
const (
	RoomStarted      = "room_started"
	RoomFinished     = "room_finished"
	Joined           = "participant_joined"
	Left             = "participant_left"
	Aborted          = "participant_connection_aborted"
	TrackPublished   = "track_published"
	TrackUnpublished = "track_unpublished"
)

// GrantsChanged is not a LiveKit event. It is used for the audit log.
const GrantsChanged = "grants_changed"

// RepeatWindow is the age above which a node that has just learned of a session or a room assumes that its first events
// were delivered. Delivery takes seconds, and the rest allows for clock skew.
const RepeatWindow = 2 * time.Minute

// ID returns an event ID that is the same on every node, so that receivers can deduplicate an event reported by two
// nodes.
func ID(name, sid string) string {
	sum := sha256.Sum256([]byte(name + " " + sid))
	return "EV_" + base32.StdEncoding.EncodeToString(sum[:])[:12]
}

// event builds an event about either a participant, with its full info, or a track and its publisher.
func (s *session) event(name string, t *livekit.TrackInfo) *livekit.WebhookEvent {
	e := &livekit.WebhookEvent{Event: name, Track: t, Room: s.roomInfo}
	if t == nil {
		e.Participant = proto.CloneOf(s.Info)
	} else {
		e.Participant = &livekit.ParticipantInfo{Sid: s.Info.Sid, Identity: s.Info.Identity}
		e.Room = &livekit.Room{Sid: s.roomInfo.Sid, Name: s.roomInfo.Name}
	}
	about := s.Info.Sid + t.GetSid()
	if generation := s.note.generation(); generation > 0 {
		about += fmt.Sprint(" ", generation)
	}
	e.Id = ID(name, about)
	return e
}

// emitJoin emits the events that lead to the session's reported state.
func (s *session) emitJoin(emit func(*livekit.WebhookEvent)) {
	emit(s.event(Joined, nil))
	for _, t := range s.tracks {
		emit(s.event(TrackPublished, t))
	}
}

// emitLeave emits the events that end the session.
func (s *session) emitLeave(reason livekit.DisconnectReason, emit func(*livekit.WebhookEvent)) {
	for _, t := range s.tracks {
		emit(s.event(TrackUnpublished, t))
	}
	name := Left
	if !s.joined {
		name = Aborted
	}
	e := s.event(name, nil)
	e.Participant.State, e.Participant.DisconnectReason = livekit.ParticipantInfo_DISCONNECTED, reason
	emit(e)
}
