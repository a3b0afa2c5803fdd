package calendar

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	meetpb "maille/proto/meet"
)

const (
	localLayout = "20060102T150405"
	lineLimit   = 75 // bytes; section 3.1
)

// Event is the content of a calendar file.
type Event struct {
	UID, Title, URL, Description string
	Created                      time.Time
	Schedule                     *meetpb.Schedule
}

var escaper = strings.NewReplacer(`\`, `\\`, ";", `\;`, ",", `\,`, "\n", `\n`)

func utcStamp(t time.Time) string { return t.UTC().Format(localLayout) + "Z" }

// File returns the calendar file. Importing a later one updates the event, because its sequence number is higher.
func (e Event) File(now time.Time) ([]byte, error) {
	s, err := Parse(e.Schedule)
	if err != nil {
		return nil, err
	}
	event := func(start time.Time, minutes uint32, more ...string) []string {
		return slices.Concat([]string{
			"BEGIN:VEVENT", "UID:" + e.UID, "DTSTAMP:" + utcStamp(now),
			fmt.Sprint("SEQUENCE:", max(0, now.Unix()-e.Created.Unix())),
			"DTSTART" + s.localStamp(start), "DTEND" + s.stamp(s.instant(start).Add(length(minutes))),
			"SUMMARY:" + escaper.Replace(e.Title), "LOCATION:" + escaper.Replace(e.URL), "URL:" + e.URL,
			"DESCRIPTION:" + escaper.Replace(e.Description),
		}, more, []string{"END:VEVENT"})
	}
	var rules, overrides []string
	if s.schedule.Repeat != "" {
		rules = append(rules, "RRULE:"+s.recurrence())
	}
	earliest := s.first
	for _, x := range s.schedule.Exceptions {
		original, _ := s.regularStart(x.Date)
		start, moved := movedStart(x)
		if !moved {
			rules = append(rules, "EXDATE"+s.localStamp(original))
			continue
		}
		overrides = append(overrides, event(start, x.Minutes, "RECURRENCE-ID"+s.localStamp(original))...)
		if start.Before(earliest) {
			earliest = start
		}
	}
	return fold(slices.Concat([]string{"BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//maille//meetings//EN"},
		timeZone(s.instant(earliest)), event(s.first, s.schedule.Minutes, rules...), overrides,
		[]string{"END:VCALENDAR"})), nil
}

// localStamp returns the parameter and the value of a property with a wall-clock time.
func (s Series) localStamp(wall time.Time) string {
	return ";TZID=" + s.schedule.Zone + ":" + wall.Format(localLayout)
}

// stamp is like localStamp, for an instant. Only UTC can name one in the second pass of a repeated hour.
func (s Series) stamp(t time.Time) string {
	if wall := s.wallClock(t); s.instant(wall).Equal(t) {
		return s.localStamp(wall)
	}
	return ":" + utcStamp(t)
}

func (s Series) recurrence() string {
	rule := recurrenceRules[s.schedule.Repeat]
	if s.schedule.Repeat == "monthly" {
		rule += weekdayOfMonth(s.first, s.inLastWeek())
	}
	if s.schedule.Until != "" {
		rule += ";UNTIL=" + utcStamp(s.instant(s.limit).Add(-time.Second))
	}
	return rule
}

// weekdayOfMonth returns a value of BYDAY, such as 2TU, or -1TU for the last Tuesday.
func weekdayOfMonth(t time.Time, last bool) string {
	n := weekOfMonth(t)
	if last {
		n = -1
	}
	return fmt.Sprint(n, strings.ToUpper(t.Weekday().String()[:2]))
}

func fold(lines []string) (out []byte) {
	for _, line := range lines {
		for len(line) > lineLimit {
			cut := lineLimit
			for cut > lineLimit-utf8.UTFMax && !utf8.RuneStart(line[cut]) {
				cut--
			}
			out, line = append(out, line[:cut]+"\r\n"...), " "+line[cut:]
		}
		out = append(out, line+"\r\n"...)
	}
	return out
}
