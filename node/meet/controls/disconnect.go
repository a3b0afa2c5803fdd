package controls

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"maille/node/api"
	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
)

// This file does at once what Enforce would do within enforceInterval, for callers that must report the result.

// DisconnectSignedOut returns nil once this node has no participant whose sign-in has ended. subjects are those of
// signin.Service.Subjects that have changed.
func (s *Service) DisconnectSignedOut(ctx context.Context, subjects []string) error {
	now := time.Now()
	rooms := s.watched.matching(func(_ string, w *watch) bool {
		outdated := w.running || !w.due.After(now) // signIns may lack a participant
		return outdated || slices.ContainsFunc(subjects, func(subject string) bool { return w.signIns[subject] })
	})
	return s.disconnect(ctx, rooms, func(room string, seat credentials.Seat) bool {
		id, _ := directory.MeetingID(room)
		m := s.api.Directory.Get(id)
		return m != nil && s.api.Checker.SignIn.Ended(seat.Session(m))
	})
}

// DisconnectRounds returns nil once this node has no participant of a meeting who was admitted before a round.
func (s *Service) DisconnectRounds(ctx context.Context, id string, round uint32) error {
	rooms := s.watched.matching(func(room string, _ *watch) bool { return strings.HasPrefix(room, directory.RoomName(id)) })
	return s.disconnect(ctx, rooms, func(room string, seat credentials.Seat) bool {
		of, _ := directory.MeetingID(room)
		return of == id && seat.Round < round
	})
}

func (s *Service) disconnect(ctx context.Context, rooms []string, ended func(room string, seat credentials.Seat) bool) error {
	ctx = api.OnThisNode(api.OnBehalfOf(ctx, "meeting service", ""))
	seated, err := s.opts.Rooms.Seated(ctx, rooms...)
	unwelcome := slices.DeleteFunc(seated, func(p webapi.Occupant) bool {
		seat, _ := credentials.SeatOf(p.Attributes)
		return livekit.NodeOf(p.ParticipantInfo) != s.opts.Node || !ended(p.Room, seat)
	})
	return cmp.Or(s.opts.Rooms.ForEach(unwelcome, func(p webapi.Occupant) error { return s.opts.Rooms.Disconnect(ctx, p) }), err)
}

func (l *watchList) matching(match func(room string, w *watch) bool) (rooms []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for room, w := range l.rooms {
		if match(room, w) {
			rooms = append(rooms, room)
		}
	}
	return rooms
}
