package attendance

import (
	"context"
	"slices"

	"maille/node/meet/activity"
	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	adminpb "maille/proto/admin"
)

// This file implements activity.Activity.

// End keeps the list, which covers all calls of a meeting.
func (s *Service) End(string) bool { return false }

// DelaysExpiry reports whether a meeting has a list.
func (s *Service) DelaysExpiry(id string) bool { return s.Exists(id) }

// EraseMeeting deletes its list, also from the disks.
func (s *Service) EraseMeeting(id string) error {
	s.erase(s.visits.List(id + "/"))
	return nil
}

// Export adds a user's sessions in all lists.
func (s *Service) Export(ctx context.Context, who activity.Person, to *adminpb.UserReport) {
	for _, row := range s.rowsOf(who) {
		v := s.completed(ctx, row.Value.Meeting, []visitRow{row})[0].Value
		to.Attendance = append(to.Attendance, &adminpb.Attendance{
			Meeting: v.Meeting, Title: s.api.Directory.Get(v.Meeting).GetTitle(), Name: v.Name,
			JoinedMs: v.JoinedS * 1000, LeftMs: v.LeftS * 1000,
		})
	}
}

// ErasePerson deletes those sessions, also from the disks.
func (s *Service) ErasePerson(_ context.Context, who activity.Person) error {
	s.erase(s.rowsOf(who))
	return nil
}

func (s *Service) erase(rows []visitRow) {
	for _, row := range rows {
		s.visits.Delete(row.ID)
	}
	if len(rows) > 0 {
		s.opts.Store.Scrub()
	}
}

// rowsOf reads all lists. A stored visit may lack the user ID, so it also recognizes the user's pseudonyms: the
// current and the lasting ones, and those in their identities, which cover links that were revoked since.
func (s *Service) rowsOf(who activity.Person) []visitRow {
	if who.User == "" {
		return nil
	}
	persons := make(map[string]bool)
	for _, identity := range who.Identities {
		persons[credentials.ParseAttendee(identity).Person()] = true
	}
	rows, meeting := s.visits.List(""), ""
	for _, row := range rows {
		if row.Value.Meeting == meeting {
			continue
		}
		meeting = row.Value.Meeting
		if m := s.api.Directory.Get(meeting); m != nil {
			persons[credentials.UserAttendee(m, rights.User, who.User).Person()] = true
			persons[credentials.LastingPerson(m, credentials.UserSubject(who.User))] = true
		}
	}
	delete(persons, "")
	return slices.DeleteFunc(rows, func(row visitRow) bool {
		return row.Value.User != who.User && !persons[rights.Attendee(row.Value.Attendee).Person()]
	})
}
