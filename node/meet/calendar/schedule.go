// Package calendar checks a meeting's date and recurrence, and writes them as an iCalendar file (RFC 5545).
package calendar

import (
	"errors"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // containers often have no zone database

	meetpb "maille/proto/meet"
)

const (
	// startLayout is that of an HTML datetime-local field. The time is local to the schedule's zone, an IANA name.
	startLayout  = "2006-01-02T15:04"
	minutesLimit = 24 * 60
	// yearsAhead limits how long a date can keep an unused meeting from expiring.
	yearsAhead = 2
	zoneLimit  = 64 // bytes
)

// recurrenceRules maps each value of Schedule.Repeat to its recurrence rule. A monthly meeting keeps its weekday.
var recurrenceRules = map[string]string{
	"": "", "weekdays": "FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR", "weekly": "FREQ=WEEKLY", "fortnightly": "FREQ=WEEKLY;INTERVAL=2", "monthly": "FREQ=MONTHLY;BYDAY=",
}

func zoneOf(s *meetpb.Schedule) (*time.Location, error) {
	zone, err := time.LoadLocation(s.Zone[:min(len(s.Zone), zoneLimit)])
	if err != nil || s.Zone == "" || s.Zone == "Local" || zone.String() != s.Zone {
		return nil, errors.New("zone must be a time zone such as Europe/Paris")
	}
	return zone, nil
}

// NormalStart converts a start as calendars send it, with seconds or with an offset from UTC. Only startLayout is
// stored, because Start reads no other. Any other start is left for Start to judge.
func NormalStart(s *meetpb.Schedule) string {
	zone, err := zoneOf(s)
	if err != nil {
		return s.Start
	}
	for _, rest := range []string{"", ":05", "Z07:00", ":05Z07:00"} { // seconds may have a fraction
		if start, err := time.ParseInLocation(startLayout+rest, strings.Replace(s.Start, " ", "T", 1),
			zone); err == nil {
			return start.In(zone).Format(startLayout)
		}
	}
	return s.Start
}

// Start checks a schedule, and returns its first occurrence.
func Start(s *meetpb.Schedule, now time.Time) (time.Time, error) {
	zone, err := zoneOf(s)
	if err != nil {
		return time.Time{}, err
	}
	start, err := time.ParseInLocation(startLayout, s.Start, zone)
	_, known := recurrenceRules[s.Repeat]
	switch {
	case err != nil || start.Unix() < 0 || start.After(now.AddDate(yearsAhead, 0, 0)):
		err = fmt.Errorf("start must be a local time such as 2027-03-22T10:00, at most %d years ahead", yearsAhead)
	case s.Minutes == 0 || s.Minutes > minutesLimit:
		err = fmt.Errorf("minutes must be from 1 to %d", minutesLimit)
	case !known:
		err = errors.New("repeat must be weekdays, weekly, fortnightly, monthly or empty")
	case s.Until != "" && lastMoment(s, zone).Before(start):
		err = errors.New("until must be a date such as 2027-06-30, and not before the start")
	case s.Repeat == "weekdays" && (start.Weekday() == time.Saturday || start.Weekday() == time.Sunday):
		err = errors.New("a meeting on weekdays must start on one")
	}
	return start, err
}

// EndS returns a Unix time by which the last occurrence is over, or 0 for a series without an end. start is
// from Start.
func EndS(s *meetpb.Schedule, start time.Time) int64 {
	length := time.Duration(s.Minutes) * time.Minute
	switch {
	case s.Repeat == "":
		return start.Add(length).Unix()
	case s.Until != "":
		return lastMoment(s, start.Location()).Add(length).Unix()
	}
	return 0
}

// lastMoment returns the end of the day s.Until, or a time long ago if that is not a date.
func lastMoment(s *meetpb.Schedule, zone *time.Location) time.Time {
	day, _ := time.ParseInLocation(time.DateOnly, s.Until, zone)
	return day.AddDate(0, 0, 1).Add(-time.Second)
}

func recurrence(s *meetpb.Schedule, start time.Time) string {
	rule := recurrenceRules[s.Repeat]
	if s.Repeat == "monthly" {
		rule += weekdayOfMonth(start, start.Day() > 28) // most months have no fifth one
	}
	if s.Until != "" {
		rule += ";UNTIL=" + utcStamp(lastMoment(s, start.Location()))
	}
	return rule
}

// weekdayOfMonth returns a value of BYDAY, such as 2TU, or -1TU for the last Tuesday.
func weekdayOfMonth(t time.Time, last bool) string {
	n := (t.Day() + 6) / 7
	if last {
		n = -1
	}
	return fmt.Sprint(n, strings.ToUpper(t.Weekday().String()[:2]))
}
