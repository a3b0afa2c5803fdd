package calendar

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	meetpb "maille/proto/meet"
)

var now = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

func monthlyRule() *meetpb.Schedule {
	return &meetpb.Schedule{Start: "2027-03-29T10:00", Zone: "Europe/Paris", Minutes: 90, Repeat: "monthly", Until: "2027-06-30"}
}

// The browser case service-invitation expands such files with an independent parser.
func TestFile(t *testing.T) {
	b, err := Event{
		Title:    "a,b;c\\d\nEND:VEVENT" + strings.Repeat("é", 90),
		Schedule: monthlyRule(),
	}.File(now)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(string(b), "\r\n") {
		if len(line) > lineLimit || !utf8.ValidString(line) {
			t.Errorf("badly folded: %q", line)
		}
	}
	for _, want := range []string{
		`SUMMARY:a\,b\;c\\d\nEND:VEVENT` + strings.Repeat("é", 90), "DTEND;TZID=Europe/Paris:20270329T113000",
		"RRULE:FREQ=MONTHLY;BYDAY=-1MO;UNTIL=20270630T215959Z", "T020000\r\nTZOFFSETFROM:+0100\r\nTZOFFSETTO:+0200\r\nRRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU",
	} {
		if !strings.Contains(strings.ReplaceAll(string(b), "\r\n ", ""), want+"\r\n") {
			t.Errorf("%q is missing from\n%s", want, b)
		}
	}
}

func TestInvalidSchedules(t *testing.T) {
	for want, change := range map[string]func(*meetpb.Schedule){
		"zone":     func(s *meetpb.Schedule) { s.Zone = "Paris" },
		"start":    func(s *meetpb.Schedule) { s.Start = "2027-02-30T10:00" },
		"ahead":    func(s *meetpb.Schedule) { s.Start = "2030-01-01T10:00" },
		"minutes":  func(s *meetpb.Schedule) { s.Minutes = 0 },
		"repeat":   func(s *meetpb.Schedule) { s.Repeat = "hourly" },
		"until":    func(s *meetpb.Schedule) { s.Until = "2027-03-28" },
		"weekdays": func(s *meetpb.Schedule) { s.Start, s.Repeat = "2027-03-28T10:00", "weekdays" },
	} {
		s := monthlyRule()
		change(s)
		if _, err := ParseNew(s, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}
