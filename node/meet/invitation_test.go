package meet

import (
	"strings"
	"testing"
)

// Virtual time starts in January 2000.
func TestMeetingOutlastsItsDate(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		f.expect("invalid_schedule", "user=host", "PATCH", `{"schedule":{"start":"tomorrow"}}`)
		f.expect("", "user=host", "PATCH", `{"schedule":{"start":"2001-12-31T10:00","zone":"Europe/Paris","minutes":60}}`)
		if r := f.expect("", "user=host", "PATCH", `{"title":"Budget"}`); r.Schedule == nil || r.Expires.Year() < 2002 {
			t.Errorf("a meeting on %v expires on %v", r.Schedule, r.Expires)
		}
		f.expect("not_found", "", "GET /calendar", "")
		f.expect("", "user=host", "PATCH", `{"schedule":{}}`)
		f.expect("invalid", "user=host", "GET /calendar", "")
	})
}

func TestScheduleAsCalendarsSendIt(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		for _, start := range []string{
			"2001-07-02T10:00:00", "2001-07-02T10:00:59.5", "2001-07-02 10:00:00", "2001-07-02T08:00:00.000Z",
			"2001-07-02T10:00+02:00",
		} {
			body := `{"schedule":{"start":"` + start + `","zone":"Europe/Paris","minutes":60}}`
			if got := f.expect("", "user=host", "PATCH", body).Schedule.Start; got != "2001-07-02T10:00" {
				t.Errorf("%s is stored as %q", start, got)
			}
		}
		for body, want := range map[string]string{
			`{"schedule":{"minutes":"90"}}`: "schedule.minutes must be a whole number",
			`{"schedule":{"minutes":1.5}}`:  "schedule.minutes must be a whole number",
			`{"schedule":"tomorrow"}`:       "schedule must be an object",
			`{"attendance":"yes"}`:          "attendance must be true or false",
			`{"title":2027}`:                "title must be a string",
			`{"title":"Budget",}`:           "not valid JSON at byte 19",
		} {
			if got := f.expect("invalid", "user=host", "PATCH", body).Message; !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q", body, got, want)
			}
		}
	})
}
