package meet

import (
	"cmp"
	"net/http"
	"time"

	"maille/node/meet/calendar"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// requestedSchedule returns the change that a request's optional schedule makes. One without a start removes the date.
// An application's date makes the meeting an appointment, which then follows the hosts' changes too.
func (s *Service) requestedSchedule(c *webapi.Call) (func(*meetpb.Meeting), error) {
	var q struct{ Schedule *meetpb.Schedule }
	if err := c.Decode(&q); err != nil || q.Schedule == nil {
		return func(*meetpb.Meeting) {}, err
	}
	if q.Schedule.Start == "" {
		return func(m *meetpb.Meeting) { m.Schedule, m.AppointmentEndS = nil, 0 }, nil
	}
	q.Schedule.Start = calendar.NormalStart(q.Schedule)
	start, err := calendar.Start(q.Schedule, s.api.Now())
	if err != nil {
		return nil, webapi.Fail(http.StatusBadRequest, "invalid_schedule", err.Error())
	}
	return func(m *meetpb.Meeting) {
		m.Schedule, m.ExpiresS = q.Schedule, max(m.ExpiresS, start.AddDate(0, 0, int(s.cfg.ExpiryDays)).Unix())
		if c.Proved == rights.Applications || m.AppointmentEndS != 0 {
			m.AppointmentEndS = calendar.EndS(q.Schedule, start)
		}
	}, nil
}

// requestedInvitation returns the change that a request's optional schedule and attendance fields make.
func (s *Service) requestedInvitation(c *webapi.Call) (func(*meetpb.Meeting), error) {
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
	return func(m *meetpb.Meeting) {
		setSchedule(m)
		if q.Attendance != nil {
			m.Attendance = *q.Attendance
		}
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
