package meet

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"maille/node/meet/calendar"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// This file has a meeting's date and recurrence as requests and responses contain them.

// upcomingLimit is two years of a series on weekdays.
const upcomingLimit = 522

// scheduleView is zero for a meeting without a date.
type scheduleView struct {
	Start   string `json:"start"`
	Zone    string `json:"zone"`
	Minutes uint32 `json:"minutes"`
	Repeat  string `json:"repeat,omitempty"`
	Until   string `json:"until,omitempty"`
}

// exceptionView is zero for an occurrence that follows its series.
type exceptionView struct {
	Cancelled bool   `json:"cancelled,omitempty"`
	Start     string `json:"start,omitempty"`
	Minutes   uint32 `json:"minutes,omitempty"`
}

// occurrenceView has the offset of the schedule's zone in its times, so that a reader needs no zone database.
type occurrenceView struct {
	Date      string    `json:"date"`
	Start     time.Time `json:"start"`
	End       time.Time `json:"end"`
	Moved     bool      `json:"moved,omitempty"`
	Cancelled bool      `json:"cancelled,omitempty"`
}

func scheduleOf(m *meetpb.Meeting) scheduleView {
	s := m.Schedule
	return scheduleView{s.GetStart(), s.GetZone(), s.GetMinutes(), s.GetRepeat(), s.GetUntil()}
}

// exceptionsOf returns them by date, and never nil.
func exceptionsOf(m *meetpb.Meeting) map[string]exceptionView {
	out := make(map[string]exceptionView)
	for _, x := range m.Schedule.GetExceptions() {
		out[x.Date] = exceptionView{x.Start == "", x.Start, x.Minutes}
	}
	return out
}

func nextOf(m *meetpb.Meeting, now time.Time) *occurrenceView {
	if series, err := calendar.Parse(m.Schedule); err == nil {
		if o, ok := series.Next(now); ok {
			return new(occurrenceView(o))
		}
	}
	return nil
}

// upcomingOf returns up to n occurrences, and never nil.
func upcomingOf(m *meetpb.Meeting, now time.Time, n int) []occurrenceView {
	views := []occurrenceView{}
	if series, err := calendar.Parse(m.Schedule); err == nil {
		for _, o := range series.Upcoming(now, min(n, upcomingLimit)) {
			views = append(views, occurrenceView(o))
		}
	}
	return views
}

// requestedSchedule returns the change that a request's optional schedule and exceptions make. A schedule without a
// start removes the date. An application's date makes the meeting an appointment, which then follows the hosts' changes
// too.
func (s *Service) requestedSchedule(c *webapi.Call) (change, error) {
	var q struct {
		Schedule   *scheduleView
		Exceptions map[string]exceptionView
	}
	if err := c.Decode(&q); err != nil || q.Schedule == nil && len(q.Exceptions) == 0 {
		return func(*meetpb.Meeting) error { return nil }, err
	}
	return func(m *meetpb.Meeting) error {
		if q.Schedule != nil {
			if err := setSchedule(m, *q.Schedule, s.api.Now()); err != nil {
				return webapi.Fail(http.StatusBadRequest, "invalid_schedule", err.Error())
			}
		}
		if err := setExceptions(m, q.Exceptions, s.api.Now()); errors.Is(err, calendar.ErrTooManyExceptions) {
			return webapi.Fail(http.StatusConflict, "too_many_exceptions", err.Error())
		} else if err != nil {
			return webapi.Fail(http.StatusBadRequest, "invalid_exception", err.Error())
		}
		m.ExpiresS = s.expiry(m).Add(expirySlack).Unix()
		if c.Proved == rights.Applications || m.AppointmentEndS != 0 {
			m.AppointmentEndS = appointmentEndS(m)
		}
		return nil
	}, nil
}

// appointmentEndS returns 0 unless the meeting has a last occurrence.
func appointmentEndS(m *meetpb.Meeting) int64 {
	if series, err := calendar.Parse(m.Schedule); err == nil {
		if end, ok := series.End(); ok {
			return end.Unix()
		}
	}
	return 0
}

func setSchedule(m *meetpb.Meeting, q scheduleView, now time.Time) error {
	if q.Start == "" {
		m.Schedule = nil
		return nil
	}
	schedule := &meetpb.Schedule{Zone: q.Zone, Minutes: q.Minutes, Repeat: q.Repeat, Until: q.Until}
	schedule.Start = calendar.NormalStart(schedule, q.Start)
	series, err := calendar.ParseNew(schedule, now)
	if err != nil {
		return err
	}
	series.Inherit(m.Schedule)
	m.Schedule = schedule
	return nil
}

func setExceptions(m *meetpb.Meeting, requested map[string]exceptionView, now time.Time) error {
	if len(requested) == 0 {
		return nil
	}
	series, err := calendar.Parse(m.Schedule)
	if err != nil {
		return errors.New("exceptions need a schedule that repeats")
	}
	for _, date := range slices.Sorted(maps.Keys(requested)) {
		switch q := requested[date]; {
		case q == exceptionView{}:
			series.Restore(date)
		case q.Cancelled == (q.Start != ""):
			err = errors.New("it must have either a start or cancelled")
		case q.Cancelled:
			err = series.Except(&meetpb.Exception{Date: date})
		default:
			err = series.Except(&meetpb.Exception{
				Date: date, Start: calendar.NormalStart(m.Schedule, q.Start), Minutes: cmp.Or(q.Minutes, m.Schedule.Minutes),
			})
		}
		if err != nil {
			return fmt.Errorf("exception %.10q: %w", date, err)
		}
	}
	return series.Trim(now)
}
