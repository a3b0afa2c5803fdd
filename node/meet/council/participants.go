package council

import (
	"cmp"
	"context"
	"slices"

	"maille/node/meet/council/procedure"
	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/names"
	"maille/node/meet/signin"
	"maille/node/meet/webapi"
	"maille/node/room/disclosure"
	"maille/node/room/roster"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	roompb "maille/proto/room"
)

// Participants lists each person once, in all rooms of a meeting, by name.
func (s *Service) Participants(ctx context.Context, m *meetpb.Meeting) ([]procedure.Participant, error) {
	seated, err := s.rooms.Seated(ctx, s.api.RoomsOf(m.Id)...)
	return s.describe(m, seated), err
}

func (s *Service) describe(m *meetpb.Meeting, seated []webapi.Occupant) (people []procedure.Participant) {
	seen := make(map[string]bool)
	byArrival := func(a, b webapi.Occupant) int { return cmp.Compare(a.JoinedAtMs, b.JoinedAtMs) }
	for _, p := range slices.SortedStableFunc(slices.Values(seated), byArrival) {
		seat, _ := credentials.SeatOf(p.Attributes)
		if seen[seat.Attendee.Person()] {
			continue
		}
		seen[seat.Attendee.Person()] = true
		presence := disclosure.Item{
			Kind: disclosure.Presence, From: &roster.Member{Member: &roompb.Member{Info: p.ParticipantInfo}},
		}
		person := procedure.Participant{
			ID: seat.Attendee, Name: p.Name, User: signin.UserOf(seat.Session(m)), Group: directory.GroupOf(p.Room),
			JoinedMs: p.JoinedAtMs, Hidden: !disclosure.Allows(disclosure.Audience, presence),
		}
		if livekit.Sidelined(p.ParticipantInfo) {
			person.Group = procedure.NoRoom
		}
		if user := s.users.Get(person.User); user.GetEmailTrusted() {
			person.Address = names.LowerASCII(user.Email)
		}
		people = append(people, person)
	}
	slices.SortFunc(people, func(a, b procedure.Participant) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return people
}
