// Package controls has the hosts' controls of a running meeting.
//
// An action (moderate.go, removal.go, webinar.go) stores a decision and applies it to the room (enforce.go). Each node
// also applies the policy to its own participants, which covers concurrent joins, failed calls, healed partitions and
// sign-outs. A participant's token is only renewed while they are connected, so this ends its renewal too.
package controls

import (
	"context"
	"time"

	"maille/node/meet/webapi"
	"maille/node/store"
	"maille/node/transcribe"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// Options holds what the controls need from the rest of the service.
type Options struct {
	Rooms       webapi.Rooms
	Transcriber *transcribe.Service
	// Close disconnects the participants of a round that is over, and reports whether it could.
	Close func(ctx context.Context, id string) bool
	// Occupied is called regularly with the participants that this node has in a meeting, and for a while after the
	// last has left.
	Occupied func(ctx context.Context, m *meetpb.Meeting, local []*livekit.ParticipantInfo) error
}

// Service is safe for concurrent use.
type Service struct {
	api     *webapi.Router
	opts    Options
	removed *store.Table[*meetpb.Knock]
	watched watchList
}

// New returns a Service. The caller must call EnforceDue every EnforceInterval.
func New(rt *webapi.Router, o Options) *Service {
	s := &Service{api: rt, opts: o, removed: store.NewTable[*meetpb.Knock](rt.Deps.Store, removedKind, nil)}
	rt.Directory.Watch(s.watched.shardChanged)
	rt.Decisions.Watch(s.watched.changed)
	rt.Checker.SignIn.WatchSignOuts(s.watched.signedOut)
	return s
}

// Watch schedules a check of a meeting, because a participant is joining or publishing.
func (s *Service) Watch(id string) { s.watched.add(id, time.Now()) }

// Serve registers the routes.
func (s *Service) Serve() {
	s.api.Meeting("POST /hand", s.raiseHand)
	s.api.Meeting("POST /lower", s.lowerHands)
	s.api.Meeting("POST /mute", s.mute)
	s.api.Meeting("POST /hold", func(c *webapi.Call) (any, error) { return nil, s.expel(c, true) })
	s.api.Meeting("POST /remove", func(c *webapi.Call) (any, error) { return nil, s.expel(c, false) })
	s.api.Meeting("POST /lock", s.lock)
	s.api.Meeting("POST /screen", s.allowScreen)
	s.api.Meeting("POST /webinar", s.setWebinar)
	s.api.Meeting("POST /chat/history", s.shareChat)
	s.api.Meeting("POST /chat/mode", s.setChatMode)
	s.api.Meeting("POST /floor", s.giveFloor)
	s.api.Meeting("POST /cohost", s.nameCohost)
	s.api.Meeting("POST /end", s.end)
	s.api.Meeting("POST /subtitles", s.startSubtitles)
	s.api.Meeting("POST /transcription", s.setTranscription)
	s.api.Meeting("POST /room-microphone", s.markRoomMicrophone)
}
