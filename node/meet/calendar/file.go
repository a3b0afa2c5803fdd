package calendar

import (
	"fmt"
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
	start, err := Start(e.Schedule, now)
	if err != nil {
		return nil, err
	}
	local := func(t time.Time) string { return ";TZID=" + e.Schedule.Zone + ":" + t.Format(localLayout) }
	lines := append([]string{"BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//maille//meetings//EN"}, timeZone(start)...)
	lines = append(lines, "BEGIN:VEVENT", "UID:"+e.UID, "DTSTAMP:"+utcStamp(now),
		fmt.Sprint("SEQUENCE:", max(0, now.Unix()-e.Created.Unix())),
		"DTSTART"+local(start), "DTEND"+local(start.Add(time.Duration(e.Schedule.Minutes)*time.Minute)),
		"SUMMARY:"+escaper.Replace(e.Title), "LOCATION:"+escaper.Replace(e.URL), "URL:"+e.URL,
		"DESCRIPTION:"+escaper.Replace(e.Description))
	if e.Schedule.Repeat != "" {
		lines = append(lines, "RRULE:"+recurrence(e.Schedule, start))
	}
	var out []byte
	for _, line := range append(lines, "END:VEVENT", "END:VCALENDAR") {
		for len(line) > lineLimit {
			cut := lineLimit
			for cut > lineLimit-utf8.UTFMax && !utf8.RuneStart(line[cut]) {
				cut--
			}
			out, line = append(out, line[:cut]+"\r\n"...), " "+line[cut:]
		}
		out = append(out, line+"\r\n"...)
	}
	return out, nil
}
