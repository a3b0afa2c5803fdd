package calendar

import (
	"fmt"
	"time"
)

// zoneYears is for how many years the changes of a zone's offset are examined.
const zoneYears = 10

// observance is a change of a zone's offset, and the yearly rule that it appears to follow.
type observance struct {
	date string
	yearlyRule
}

type yearlyRule struct{ kind, clock, from, to, rule string }

func observanceAt(t time.Time) observance {
	_, offset := t.Add(-time.Second).Zone()
	wall, kind := t.In(time.FixedZone("", offset)), "STANDARD"
	if t.IsDST() {
		kind = "DAYLIGHT"
	}
	rule := fmt.Sprintf("FREQ=YEARLY;BYMONTH=%d;BYDAY=%s", wall.Month(), weekdayOfMonth(wall, isLastOfMonth(wall)))
	return observance{
		wall.Format("20060102"),
		yearlyRule{kind, wall.Format("T150405"), wall.Format("-0700"), t.Format("-0700"), rule},
	}
}

// timeZone returns the VTIMEZONE for times from start onwards (section 3.6.5). Outlook reads only two yearly rules, so
// single changes are listed only for a zone that has no such rules.
func timeZone(start time.Time) []string {
	first := start.AddDate(-1, -1, 0)
	list, distinct := []observance{observanceAt(first)}, make(map[yearlyRule]bool)
	for t, end := first, first.AddDate(zoneYears, 0, 0); ; {
		_, next := t.ZoneBounds()
		if !next.After(t) { // at the end of a leap year beyond the zone's table, and in a zone without further changes
			next = t.AddDate(0, 0, 1)
		}
		if t = next; t.After(end) {
			break
		}
		if o := observanceAt(t); o.from != o.to {
			list, distinct[o.yearlyRule] = append(list, o), true
		}
	}
	regular := len(distinct) == 2 && len(list) >= 2*zoneYears
	if regular {
		list = list[1:3]
	}
	lines := []string{"BEGIN:VTIMEZONE", "TZID:" + start.Location().String()}
	for _, o := range list {
		lines = append(lines, "BEGIN:"+o.kind, "DTSTART:"+o.date+o.clock, "TZOFFSETFROM:"+o.from, "TZOFFSETTO:"+o.to)
		if regular {
			lines = append(lines, "RRULE:"+o.rule)
		}
		lines = append(lines, "END:"+o.kind)
	}
	return append(lines, "END:VTIMEZONE")
}
