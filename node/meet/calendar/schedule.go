// Package calendar checks a meeting's date and recurrence, finds its occurrences, and writes them as an iCalendar file
// (RFC 5545).
package calendar

import (
	"errors"
	"fmt"
	"strings"
	"time"

	meetpb "maille/proto/meet"
)

const (
	// startLayout is that of an HTML datetime-local field. The time is local to the schedule's zone, an IANA name.
	startLayout  = "2006-01-02T15:04"
	minutesLimit = 24 * 60
	// yearsAhead limits the first occurrence, which catches a mistyped year.
	yearsAhead = 2
)

// recurrenceRules maps each value of Schedule.Repeat to its recurrence rule. A monthly meeting keeps its weekday.
var recurrenceRules = map[string]string{
	"": "", "weekdays": "FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR", "weekly": "FREQ=WEEKLY", "fortnightly": "FREQ=WEEKLY;INTERVAL=2", "monthly": "FREQ=MONTHLY;BYDAY=",
}

// NormalStart converts a start as calendars send it, with seconds or with an offset from UTC, to the schedule's zone.
// Only startLayout is stored, because Parse reads no other. Any other start is left for Parse to judge.
func NormalStart(s *meetpb.Schedule, start string) string {
	text := strings.Replace(start, " ", "T", 1)
	for _, seconds := range []string{"", ":05"} { // they may have a fraction
		if wall, err := time.Parse(startLayout+seconds, text); err == nil {
			return wall.Format(startLayout)
		}
		if t, err := time.Parse(startLayout+seconds+"Z07:00", text); err == nil {
			if zone, err := loadZone(s.GetZone()); err == nil {
				return t.In(zone).Format(startLayout)
			}
		}
	}
	return start
}

// Series is a valid schedule. A meeting that does not repeat is a series of one occurrence.
//
// Its wall-clock times are in UTC, where every day has 24 hours. Only instant applies the zone.
type Series struct {
	schedule *meetpb.Schedule
	zone     *time.Location
	first    time.Time // wall clock
	limit    time.Time // the wall-clock midnight after the last day, if the series has one
}

var (
	errStart   = fmt.Errorf("start must be a local time such as 2027-03-22T10:00, at most %d years ahead", yearsAhead)
	errMinutes = fmt.Errorf("minutes must be from 1 to %d", minutesLimit)
)

// Parse reads a stored schedule, and fails for nil. The Series refers to it, and changes its exceptions in place.
func Parse(s *meetpb.Schedule) (Series, error) {
	zone, err := loadZone(s.GetZone())
	if err != nil {
		return Series{}, err
	}
	first, err := time.Parse(startLayout, s.Start)
	lastDay, _ := time.Parse(time.DateOnly, s.Until) // anything else is then before the start
	series := Series{s, zone, first, lastDay.Add(day)}
	_, known := recurrenceRules[s.Repeat]
	switch {
	case err != nil || first.Unix() < 0:
		err = errStart
	case s.Minutes == 0 || s.Minutes > minutesLimit:
		err = errMinutes
	case !known:
		err = errors.New("repeat must be weekdays, weekly, fortnightly, monthly or empty")
	case s.Until != "" && !series.limit.After(first):
		err = errors.New("until must be a date such as 2027-06-30, and not before the start")
	case !series.includes(first):
		err = errors.New("a meeting on weekdays must start on one")
	}
	return series, err
}

// ParseNew is like Parse, for a schedule that a user has entered.
func ParseNew(s *meetpb.Schedule, now time.Time) (Series, error) {
	series, err := Parse(s)
	if series.first.After(now.AddDate(yearsAhead, 0, 0)) {
		err = errStart
	}
	return series, err
}
