package meet

import (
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
