package meet

import (
	"cmp"
	"time"

	"maille/node/meet/calendar"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// requestedInvitation returns the change that a request's optional schedule, exceptions and attendance make.
func (s *Service) requestedInvitation(c *webapi.Call) (change, error) {
	var q struct{ Attendance *bool }
	setSchedule, err := s.requestedSchedule(c)
	if err := cmp.Or(err, c.Decode(&q)); err != nil {
		return nil, err
	}
	// Only a configured restriction forbids the list. One that an API call has set ends with the room.
	configured := s.deps.Config.Current().AllowedRegions(c.Room) != nil
	if q.Attendance != nil && *q.Attendance && configured && s.api.Restricted(c.Room) {
		return nil, webapi.ErrRestricted
	}
	return func(m *meetpb.Meeting) error {
		if q.Attendance != nil {
			m.Attendance = *q.Attendance
		}
		return setSchedule(m)
	}, nil
}

func (s *Service) calendarFile(c *webapi.Call) (any, error) {
	m, language := c.Meeting, c.Language()
	if m.Schedule == nil {
		return nil, webapi.Invalid("this meeting has no date")
	}
	url := s.api.Origin(c.R) + guestPath(m)
	description := language.Text("calendarJoin") + "\n" + url
	if s.admission.TakesCalls(m) {
		description += "\n\n" + language.Text("calendarDialIn", "{number}", s.cfg.DialInNumber, "{pin}",
			directory.PIN(m))
	}
	if m.Attendance {
		description += "\n\n" + language.Text("attendanceNotice")
	}
	file, err := calendar.Event{
		UID: c.Room + "@maille", Title: cmp.Or(m.Title, language.Text("title")), URL: url, Description: description,
		Created: time.Unix(m.CreatedS, 0), Schedule: m.Schedule,
	}.File(s.api.Now())
	if err != nil {
		return nil, err
	}
	c.W.Header().Set("Content-Type", "text/calendar; charset=utf-8")
	webapi.NameFile(c.W, "attachment", "ics", cmp.Or(m.Title, language.Text("title")))
	_, _ = c.W.Write(file) // fails only if the client has gone
	return webapi.Written, nil
}
