package meet

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/meet/decisions"
	meetpb "maille/proto/meet"
)

// Virtual time starts on Saturday, 1 January 2000.
const mondays = `{"start":"2000-01-03T10:00","zone":"Europe/Paris","minutes":60,"repeat":"weekly"}`

func TestSaveReplacesOnlyWhatWasSeen(t *testing.T) {
	tuesdays := `{"start":"2000-01-04T10:00","zone":"Europe/Paris","minutes":60,"repeat":"weekly"}`
	evenings := `{"start":"2000-01-03T19:00","zone":"Europe/Paris","minutes":60,"repeat":"weekly"}`
	const cancelled, moved = `{"2000-01-10":{"cancelled":true}}`, `{"2000-01-10":{"start":"2000-01-11T09:00"}}`
	for _, c := range []struct{ theirs, mine, seen string }{
		{`"title":"Theirs"`, `"title":"Mine"`, `"title":"Budget"`},
		{`"access":"signed_in"`, `"access":"colleagues"`, `"access":"link"`},
		{`"chat":"off"`, `"chat":"hosts"`, `"chat":"everyone"`},
		{`"schedule":` + tuesdays, `"schedule":{}`, `"schedule":` + mondays},
		{`"exceptions":` + cancelled, `"exceptions":` + moved, `"exceptions":{"2000-01-10":null}`},
		{`"exceptions":` + cancelled, `"schedule":` + tuesdays, `"schedule":` + mondays},
		{`"schedule":` + evenings, `"exceptions":` + moved, `"schedule":` + mondays},
	} {
		run(t, withProvider, func(t *testing.T, f *fixture) {
			id := f.expect("", "user=host", "POST", `{"title":"Budget","access":"link","schedule":`+mondays+`}`).ID
			f.base += "/" + id
			for range 2 { // a retry is no conflict
				f.expect("", "user=host", "PATCH", fmt.Sprintf(`{%s,"seen":{%s}}`, c.theirs, c.seen))
			}
			before := f.api.Directory.Get(id)
			r := fmt.Sprintf(`{%s,"webinar":true,"attendance":true,"seen":{%s}}`, c.mine, c.seen)
			f.expect("settings_changed", "user=host", "PATCH", r)
			if after := f.api.Directory.Get(id); !proto.Equal(before, after) || *f.view(after, "").Webinar {
				t.Errorf("the refusal of %s has left %v", r, after)
			}
			f.expect("", "user=host", "PATCH", `{"attendance":true,"seen":{"attendance":false}}`)
		})
	}
}

func TestSaveSeesDecisionsOfTheCall(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m := f.api.Directory.Get(f.expect("", "user=host", "POST", `{"title":"Budget","access":"link"}`).ID)
		f.base += "/" + m.Id
		decided := map[string]bool{decisions.AboutScreening: true}
		decisions.AddChatMode(decided, "off")
		if err := f.api.Decisions.KeepAll(t.Context(), f.api.Decisions.Controls(m), decided); err != nil {
			t.Fatal(err)
		}
		f.expect("settings_changed", "user=host", "PATCH", `{"access":"signed_in","chat":"hosts","seen":{"chat":"everyone"}}`)
		if !f.api.Decisions.Controls(m).Screening.On {
			t.Error("a refused change of the access has ended the screening")
		}
		f.expect("", "user=host", "PATCH", `{"access":"signed_in","chat":"hosts","seen":{"chat":"off"}}`)
		if c := f.api.Decisions.Controls(m); c.Screening.On || c.ChatMode() != "hosts" {
			t.Errorf("the call has not followed: %v", c)
		}
	})
}

func TestOneOfConcurrentSavesWins(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m := f.api.Directory.Get(f.expect("", "user=host", "POST", `{"title":"Budget"}`).ID)
		var saves sync.WaitGroup
		var won atomic.Int32
		for i := range 8 {
			saves.Go(func() {
				_, err := f.api.Directory.TryUpdate(t.Context(), m, func(m *meetpb.Meeting) error {
					before := proto.CloneOf(m)
					if m.Title = fmt.Sprint(i); (&seenSettings{Title: new("Budget")}).conflictsWith(before, m) {
						return errSettingsChanged
					}
					return nil
				})
				if err == nil {
					won.Add(1)
				}
			})
		}
		if saves.Wait(); won.Load() != 1 {
			t.Errorf("%d saves have replaced the same title", won.Load())
		}
	})
}

func TestSeriesOutlastsItsOccurrences(t *testing.T) {
	run(t, func(cfg *config.Config) {
		withProvider(cfg)
		cfg.Meetings.ExpiryDays = 2
	}, func(t *testing.T, f *fixture) {
		create := func(more string) string {
			return f.expect("", "user=host", "POST", `{"schedule":`+mondays[:len(mondays)-1]+more+`}}`).ID
		}
		expect := func(id, next, expires string) {
			t.Helper()
			r := f.expect("", "user=host", "POST /"+id+"/open", "")
			if got := r.Next.Start.Format(time.DateOnly) + " " + r.Expires.Format(time.DateOnly); got != next+" "+expires {
				t.Errorf("the next occurrence and the expiry are %s, want %s %s", got, next, expires)
			}
		}
		ending, endless := create(`,"until":"2003-06-30"`), create("")
		expect(ending, "2000-01-03", "2003-07-03")
		expect(endless, "2000-01-03", "2000-01-06")
		time.Sleep(2*day + 9*time.Hour + time.Minute)
		if err := f.postponeExpiry(t.Context(), f.api.Directory.Get(endless)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		expect(endless, "2000-01-10", "2000-01-13")
		f.expect("", "user=host", "PATCH /"+endless, `{"exceptions":{"2000-01-10":{"cancelled":true}}}`)
		expect(endless, "2000-01-17", "2000-01-20")
	})
}

func TestApplicationMovesAnOccurrence(t *testing.T) {
	run(t, func(cfg *config.Config) {
		withProvider(cfg)
		cfg.Scopes = config.Scopes{{Name: "calendar", Keys: []string{"calendar"}, MeetingsFor: []string{"example.org"}}}
	}, func(t *testing.T, f *fixture) {
		f.verify = func(key string) (*auth.Claims, error) {
			return &auth.Claims{Key: key, Video: &auth.Grants{RoomCreate: true}}, nil
		}
		f.visit("clerk")
		f.base = applicationPath
		const key = "Bearer calendar"
		schedule := `"schedule":` + mondays[:len(mondays)-1] + `,"until":"2000-01-03"}`
		patch := "PATCH /" + f.expect("", key, "POST ", `{"owner":"clerk@example.org",`+schedule+`}`).ID
		for _, exception := range []string{`"2000-01-04":{"cancelled":true}`, `"2000-01-03":{"minutes":5}`} {
			f.expect("invalid_exception", key, patch, `{"exceptions":{`+exception+`}}`)
		}
		f.expect("", key, patch, `{"exceptions":{"2000-01-03":{"start":"2000-07-03T08:00:00Z"}}}`)
		r := f.expect("", key, patch, `{`+schedule+`}`)
		if r.Next.Start.Format(time.RFC3339) != "2000-07-03T10:00:00+02:00" || r.Exceptions["2000-01-03"].Minutes != 60 ||
			r.Expires.Format(time.DateTime) != "2000-07-04 09:00:00" {
			t.Errorf("next is %v, with the exceptions %v, and it expires on %v", r.Next, r.Exceptions, r.Expires)
		}
		if r := f.expect("", key, patch, `{"exceptions":{"2000-01-03":null}}`); r.Next.Moved || len(r.Ignored) > 0 {
			t.Errorf("after the restoration, next is %v, and %q are ignored", r.Next, r.Ignored)
		}
		if r := f.expect("", key, patch, `{"schedule":{}}`); r.Schedule != nil || r.Next != nil {
			t.Errorf("a meeting without a date has the schedule %v, and next is %v", r.Schedule, r.Next)
		}
	})
}
