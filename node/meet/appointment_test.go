package meet

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/files"
	"maille/node/meet/directory"
	filespb "maille/proto/files"
)

// Virtual time starts on 1 January 2000.
func TestAppointmentsExpire(t *testing.T) {
	run(t, func(cfg *config.Config) {
		withProvider(cfg)
		cfg.Meetings.PerUser = 5
		cfg.Scopes = config.Scopes{{Name: "calendar", Keys: []string{"calendar"}, MeetingsFor: []string{"example.org"}}}
	}, func(t *testing.T, f *fixture) {
		f.verify = func(key string) (*auth.Claims, error) {
			return &auth.Claims{Key: key, Video: &auth.Grants{RoomCreate: true}}, nil
		}
		f.visit("clerk")
		f.base = applicationPath
		const key = "Bearer calendar"
		date := func(day int, more string) string {
			return fmt.Sprintf(`"schedule":{"start":"2000-01-%02dT10:00","zone":"UTC","minutes":60%s}`, day, more)
		}
		book := func(code, fields string) reply {
			return f.expect(code, key, "POST ", `{"owner":"clerk@example.org",`+fields+`}`)
		}
		over := book("", date(1, `,"end":"11:00"`)+`,"Title":"a","room":"B12"`)
		if !slices.Equal(over.Ignored, []string{"room", "schedule.end"}) ||
			over.Expires.Format(time.DateTime) != "2000-01-02 11:00:00" {
			t.Errorf("ignored %q, and expires on %v", over.Ignored, over.Expires)
		}
		recorded, moved, inUse := book("", date(1, "")).ID, book("", date(1, "")).ID, book("", date(1, "")).ID
		series := book("", date(1, `,"repeat":"weekly"`)).ID
		book("quota", date(9, ""))
		book("invalid_schedule", date(99, ""))
		if r := f.expect("", key, "PATCH /"+moved, `{"owner":"x",`+date(3, "")+`}`); !slices.Equal(r.Ignored,
			[]string{"owner"}) {
			t.Errorf("a change ignored %q", r.Ignored)
		}
		draft := files.Draft{
			Room: directory.RoomName(recorded), Group: "a", Kind: filespb.Kind_MINUTES,
			Extension: "md",
		}
		if _, _, err := f.opts.Files.Write(t.Context(), draft, []byte("minutes")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(34 * time.Hour)
		if err := f.postponeExpiry(t.Context(), f.api.Directory.Get(inUse)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		f.expect("not_found", key, "GET /"+over.ID, "")
		for _, id := range []string{recorded, moved, inUse, series, book("", date(9, "")).ID} {
			f.expect("", key, "GET /"+id, "")
		}
		if err := f.opts.Files.DeleteAll(draft.Room); err != nil {
			t.Fatal(err)
		}
		f.expect("not_found", key, "GET /"+recorded, "")
	})
}
