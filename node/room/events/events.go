// Package events derives LiveKit server events, which backends receive as webhooks, from roster changes: participants
// joining and leaving, and tracks being published.
//
// Every node that serves the room sees the same changes, but only the node that serves the participant reports the
// event. If that node has failed, the first of the remaining nodes reports it.
package events

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/roster"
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

// ReturnWithin is how long a participant whose node failed may take to resume before it is reported as having left.
const ReturnWithin = 15 * time.Second

// Log derives events on one node. It is owned by the room's loop.
type Log struct {
	self string
	lost map[string]lost // participants whose node failed, by sid
}

type lost struct {
	member *roster.Member
	at     time.Time
}

func New(self string) *Log { return &Log{self: self, lost: make(map[string]lost)} }

func (l *Log) Changes(changes []roster.Change, now time.Time) (out []*livekit.WebhookEvent) {
	for _, c := range changes {
		before, after := c.Old, c.New
		if before != nil && (after == nil || after.Info.Sid != before.Info.Sid) {
			switch {
			case after == nil && mayReturn(c.Reason):
				l.lost[before.Info.Sid] = lost{before, now}
			case before.Node == l.self:
				out = append(out, ended(before, c.Reason)...)
			}
			before = nil
		}
		if after == nil {
			continue
		}
		if was, ok := l.lost[after.Info.Sid]; ok {
			before = was.member
			delete(l.lost, after.Info.Sid)
		}
		if after.Node == l.self {
			out = append(out, changed(before, after)...)
		}
	}
	return out
}

// Lost returns the participant with the given sid if the participant's node has failed and the participant may still
// resume on another node. Otherwise it returns nil.
func (l *Log) Lost(sid string) *roster.Member { return l.lost[sid].member }

// mayReturn reports whether the participant may resume on another node: either its node failed, in which case the
// disconnect reason is unknown, or it was asked to migrate.
func mayReturn(r livekit.DisconnectReason) bool {
	return r == livekit.DisconnectReason_UNKNOWN_REASON || r == livekit.DisconnectReason_MIGRATION
}

// Due returns the events for lost participants who did not resume in time. Only one node reports these events: first
// must be true on the room's first node and false on the others.
func (l *Log) Due(now time.Time, first bool) (out []*livekit.WebhookEvent) {
	for sid, was := range l.lost {
		if now.Sub(was.at) < ReturnWithin {
			continue
		}
		delete(l.lost, sid)
		if first {
			out = append(out, ended(was.member, livekit.DisconnectReason_CONNECTION_TIMEOUT)...)
		}
	}
	return out
}

func changed(before, after *roster.Member) (out []*livekit.WebhookEvent) {
	if active(after) && !active(before) {
		out = append(out, event(Joined, after, nil))
	}
	if before != nil && !proto.Equal(before.Info.Permission, after.Info.Permission) {
		e := event(GrantsChanged, after, nil)
		e.Id = ID(GrantsChanged, fmt.Sprint(after.Info.Sid, after.Version)) // include the version, since grants can change repeatedly
		out = append(out, e)
	}
	for _, t := range after.Info.Tracks {
		if track(before, t.Sid) == nil {
			out = append(out, event(TrackPublished, after, t))
		}
	}
	return append(out, unpublished(before, after)...)
}

func unpublished(before, after *roster.Member) (out []*livekit.WebhookEvent) {
	if before == nil {
		return nil
	}
	for _, t := range before.Info.Tracks {
		if track(after, t.Sid) == nil {
			out = append(out, event(TrackUnpublished, before, t))
		}
	}
	return out
}

func ended(m *roster.Member, reason livekit.DisconnectReason) []*livekit.WebhookEvent {
	name := Left
	if !active(m) {
		name = Aborted
	}
	e := event(name, m, nil)
	e.Participant.State, e.Participant.DisconnectReason = livekit.ParticipantInfo_DISCONNECTED, reason
	return append(unpublished(m, nil), e)
}

func active(m *roster.Member) bool {
	return m != nil && m.Info.State == livekit.ParticipantInfo_ACTIVE
}

func track(m *roster.Member, sid string) *livekit.TrackInfo {
	if m != nil {
		for _, t := range m.Info.Tracks {
			if t.Sid == sid {
				return t
			}
		}
	}
	return nil
}

// event builds an event about either a participant, with its full info, or a track and its publisher.
func event(name string, m *roster.Member, t *livekit.TrackInfo) *livekit.WebhookEvent {
	e := &livekit.WebhookEvent{Event: name, Track: t}
	about := m.Info.Sid
	if t == nil {
		e.Participant = proto.CloneOf(m.Info)
	} else {
		e.Participant = &livekit.ParticipantInfo{Sid: m.Info.Sid, Identity: m.Info.Identity}
		about += t.Sid
	}
	e.Id = ID(name, about)
	return e
}

// ID returns an event ID that is the same on every node, so that receivers can deduplicate an event reported by two
// nodes.
func ID(name, sid string) string {
	sum := sha256.Sum256([]byte(name + " " + sid))
	return "EV_" + base32.StdEncoding.EncodeToString(sum[:])[:12]
}
