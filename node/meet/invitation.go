package meet

import (
	"cmp"
	"fmt"
	"net/http"
	"time"

	"maille/node/meet/calendar"
	"maille/node/meet/directory"
	meetpb "maille/proto/meet"
)

// requestedInvitation returns the change that a request's optional schedule and attendance fields make. A schedule without a
// start removes the date.
func (s *Service) requestedInvitation(c *call) (_ func(*meetpb.Meeting), err error) {
	var q struct {
		Schedule   *meetpb.Schedule
		Attendance *bool
	}
	if err := c.decode(&q); err != nil {
		return nil, err
	}
	if q.Attendance != nil && *q.Attendance && s.restricted(c.meeting) {
		return nil, errRestricted
	}
	var start time.Time
	if q.Schedule.GetStart() != "" {
		if start, err = calendar.Start(q.Schedule, s.now()); err != nil {
			return nil, &failure{http.StatusBadRequest, "invalid_schedule", err.Error()}
		}
	}
	return func(m *meetpb.Meeting) {
		if !start.IsZero() {
			m.Schedule, m.ExpiresS = q.Schedule, max(m.ExpiresS, start.AddDate(0, 0, int(s.cfg.ExpiryDays)).Unix())
		} else if q.Schedule != nil {
			m.Schedule = nil
		}
		if q.Attendance != nil {
			m.Attendance = *q.Attendance
		}
	}, nil
}

var invitationTexts = map[string]struct{ untitled, join, dialIn, attendance string }{
	"en": {"Meeting", "Join the meeting:\n", "\n\nBy phone: %s\nPIN: %s#", "\n\nThe hosts keep an attendance list."},
	"fr": {"Réunion", "Rejoindre la réunion\u00a0:\n", "\n\nPar téléphone\u00a0: %s\nCode\u00a0: %s#", "\n\nLes organisateurs tiennent une liste de présence."},
}

func (s *Service) calendarFile(c *call) (any, error) {
	m, texts := c.meeting, cmp.Or(invitationTexts[c.r.URL.Query().Get("language")], invitationTexts["en"])
	if m.Schedule == nil {
		return nil, invalid("this meeting has no date")
	}
	url := s.origin(c.r) + guestPath(m)
	description := texts.join + url
	if s.takesCalls(m) {
		description += fmt.Sprintf(texts.dialIn, s.cfg.DialInNumber, directory.PIN(m))
	}
	if m.Attendance {
		description += texts.attendance
	}
	file, err := calendar.Event{
		UID: c.room() + "@maille", Title: cmp.Or(m.Title, texts.untitled), URL: url, Description: description, Created: time.Unix(m.CreatedS, 0), Schedule: m.Schedule,
	}.File(s.now())
	if err != nil {
		return nil, err
	}
	c.w.Header().Set("Content-Type", "text/calendar; charset=utf-8")
	_, _ = c.w.Write(file) // fails only if the client has gone
	return written, nil
}
