package meet

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	meetpb "maille/proto/meet"
)

const (
	localLayout       = "20060102T150405"
	calendarLineLimit = 75 // bytes; section 3.1
)

// calendarEvent is the content of a calendar file.
type calendarEvent struct {
	UID, Title, URL, Description string
	Created                      time.Time
	Schedule                     *meetpb.Schedule
}

var calendarEscaper = strings.NewReplacer(`\`, `\\`, ";", `\;`, ",", `\,`, "\n", `\n`)

func utcStamp(t time.Time) string { return t.UTC().Format(localLayout) + "Z" }

// File returns the calendar file. Importing a later one updates the event, because its sequence number is higher.
func (e calendarEvent) File(now time.Time) ([]byte, error) {
	start, err := scheduleStart(e.Schedule, now)
	if err != nil {
		return nil, err
	}
	local := func(t time.Time) string { return ";TZID=" + e.Schedule.Zone + ":" + t.Format(localLayout) }
	lines := append([]string{"BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//maille//meetings//EN"}, timeZone(start)...)
	lines = append(lines, "BEGIN:VEVENT", "UID:"+e.UID, "DTSTAMP:"+utcStamp(now),
		fmt.Sprint("SEQUENCE:", max(0, now.Unix()-e.Created.Unix())),
		"DTSTART"+local(start), "DTEND"+local(start.Add(time.Duration(e.Schedule.Minutes)*time.Minute)),
		"SUMMARY:"+calendarEscaper.Replace(e.Title), "LOCATION:"+calendarEscaper.Replace(
			e.URL), "URL:"+e.URL, "DESCRIPTION:"+calendarEscaper.Replace(e.Description))
	if e.Schedule.Repeat != "" {
		lines = append(lines, "RRULE:"+recurrence(e.Schedule, start))
	}
	var out []byte
	for _, line := range append(lines, "END:VEVENT", "END:VCALENDAR") {
		for len(line) > calendarLineLimit {
			cut := calendarLineLimit
			for cut > calendarLineLimit-utf8.UTFMax && !utf8.RuneStart(line[cut]) {
				cut--
			}
			out, line = append(out, line[:cut]+"\r\n"...), " "+line[cut:]
		}
		out = append(out, line+"\r\n"...)
	}
	return out, nil
}
