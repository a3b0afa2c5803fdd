// Package controls has the hosts' controls of a running meeting.
//
// An action (moderate.go, hands.go, removal.go, webinar.go) stores a decision and applies it to the room: plan.go
// decides what each participant needs, and enforce.go does it. Each node also applies the policy to its own
// participants, which covers concurrent joins, failed calls, healed partitions and sign-outs. A participant's token is
// only renewed while they are connected, so this ends its renewal too. presence.go says whom a lock spares.
package controls

import (
	"context"
	"log/slog"
	"time"

	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/subtitles"
	meetpb "maille/proto/meet"
	"maille/relay/fault"
)

// Options holds what the controls need from the node and the rest of the service.
type Options struct {
	Log    *slog.Logger
	Faults *fault.Monitor
	// Node is the name of this node.
	Node string
	// Quorum reports whether Raft can commit.
	Quorum func() bool

	Rooms       webapi.Rooms
	Transcriber *subtitles.Service
	// Close disconnects the participants of a round that is over, in all rooms, and reports whether it could.
	Close func(ctx context.Context, id string) bool
	// Move sends a participant to the room in which they belong.
	Move func(ctx context.Context, c rights.Controls, p webapi.Occupant, to string) error
	// PauseStreams returns once the live outputs have paused for the closed session that a host has just started.
	PauseStreams func(c *webapi.Call) error
	// Occupied is called regularly with the participants that this node has in a room, and for a while after the
	// last has left.
	Occupied func(ctx context.Context, m *meetpb.Meeting, room string, local []webapi.Occupant) error
}

// Service is safe for concurrent use.
type Service struct {
	api       *webapi.Router
	opts      Options
	watched   watchList
	regrouped chan struct{} // wakes Enforce
}

// New returns a Service. The caller must run Enforce.
func New(rt *webapi.Router, o Options) *Service {
	s := &Service{api: rt, opts: o}
	rt.Directory.Watch(s.watched.changed)
	rt.Decisions.Watch(s.watched.changed)
	s.regrouped = make(chan struct{}, 1)
	rt.Decisions.WatchGroups(func(id string) {
		s.watched.hurry(id, time.Now())
		select {
		case s.regrouped <- struct{}{}:
		default:
		}
	})
	rt.Checker.SignIn.WatchSignOuts(s.watched.signedOut)
	return s
}

// Watch schedules a check of a room, because a participant is joining or publishing.
func (s *Service) Watch(room string) { s.watched.add(room, time.Now()) }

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
	s.api.Meeting("POST /chat/private", s.allowPrivateChat)
	s.api.Meeting("POST /floor", s.giveFloor)
	s.api.Meeting("POST /cohost", s.nameCohost)
	s.api.Meeting("POST /interpreter", s.nameInterpreter)
	s.api.Meeting("POST /end", s.end)
	s.api.Meeting("POST /subtitles", s.startSubtitles)
	s.api.Meeting("POST /transcription", s.setTranscription)
	s.api.Meeting("POST /room-microphone", s.markRoomMicrophone)
}
