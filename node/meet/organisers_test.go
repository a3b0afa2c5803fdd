package meet

import (
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/meet/webapi"
	adminpb "maille/proto/admin"
)

// visit loads the page as each user, which makes them known.
func (f *fixture) visit(names ...string) {
	for _, name := range names {
		r := httptest.NewRequest("GET", "/m/api/session", nil)
		r.Header.Set("Cookie", "user="+name)
		f.deps.HTTP.ServeHTTP(httptest.NewRecorder(), r)
	}
}

func TestOrganisers(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m := f.expect("", "user=clerk", "POST ", `{}`)
		at, deputy := "/"+m.ID, `{"email": "Deputy@example.org"}`
		f.expect("unknown_user", "user=clerk", "POST "+at+"/organisers", deputy)
		f.visit("deputy", "visitor")
		f.expect("invalid", "user=clerk", "POST "+at+"/owner", deputy)
		for _, body := range []string{deputy, `{"email": "visitor@example.org"}`} {
			f.expect("", "user=clerk", "POST "+at+"/organisers", body)
		}
		f.expect("cannot_own", "user=clerk", "POST "+at+"/owner", `{"id": "id-visitor"}`)
		if list := f.expect("", "user=deputy", "GET ", "").Meetings; len(list) != 1 || list[0].Owner {
			t.Fatalf("the co-organiser's meetings: %v", list)
		}
		for _, request := range []string{"DELETE " + at, "POST " + at + "/owner", "POST " + at + "/organisers", "DELETE " + at + "/organisers"} {
			f.expect("forbidden", "user=deputy", request, `{"id": "id-visitor"}`)
		}

		pass := "Bearer " + f.expect("", "user=clerk", "POST "+at+"/join", `{}`).Pass
		if v := f.expect("", pass, "POST "+at+"/owner", deputy); v.Path != m.Path || v.Owner || v.Role != "host" {
			t.Errorf("after the handover: %+v", v)
		}
		f.expect("", "user=deputy", "DELETE "+at+"/organisers", `{"id": "id-clerk"}`)
		f.expect("forbidden", pass, "GET "+at+"/files", "")
		f.expect("forbidden", pass, "POST "+at+"/lock", `{"on": true}`)
		if list := f.expect("", "user=clerk", "GET ", "").Meetings; len(list) != 0 {
			t.Errorf("the former owner's meetings: %v", list)
		}
		f.expect("", "Bearer "+f.expect("", "user=deputy", "POST "+at+"/revoke", "").Pass, "DELETE "+at, "")
	})
}

func TestColleaguesEnterAndRemovalIsUndone(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m := f.expect("", "user=clerk", "POST ", `{"access": "colleagues"}`)
		at, link := "POST /"+m.ID, `{"name": "Guest", "link": "`+path.Base(m.Path)+`"}`
		for _, who := range []string{"user=visitor", ""} {
			if r := f.expect("", who, at+"/join", link); r.Reason != "approval" || !r.NoHost {
				t.Errorf("%q: %+v", who, r)
			}
		}
		identity := f.expect("", "user=deputy", at+"/join", link).Identity
		f.expect("", "user=clerk", at+"/remove", `{"name": "Deputy", "identity": "`+identity+`"}`)
		f.expect("", "user=clerk", at+"/lock", `{"on": true}`)
		f.expect("removed", "user=deputy", at+"/join", link)
		removed := f.expect("", "user=clerk", "GET /"+m.ID+"/state", "").Removed
		if len(removed) != 1 || removed[0].Name != "Deputy" {
			t.Fatalf("removed: %v", removed)
		}
		f.expect("", "user=clerk", at+"/readmit", `{"ids": ["`+string(removed[0].ID)+`"]}`)
		if f.expect("", "user=deputy", at+"/join", link).Token == "" {
			t.Error("the participant still has to wait")
		}
	})
}

func TestHostCookieIsRenewedAndForgotten(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.Create(t.Context(), new(adminpb.CreateMeetingRequest))
		_, key, _ := strings.Cut(m.HostLink, "#host=")
		for route, age := range map[string]int{"/open": int(webapi.CookieLife.Seconds()), "/forget": -1} {
			if c := f.expect("", webapi.HostCookie+"="+key, "POST /"+m.Id+route,
				"").cookies[0]; c.Name != webapi.HostCookie || c.MaxAge != age {
				t.Errorf("%s sets %v", route, c)
			}
		}
	})
}

func TestApplicationAPI(t *testing.T) {
	run(t, func(cfg *config.Config) {
		withProvider(cfg)
		cfg.Scopes = config.Scopes{{Name: "calendar", Keys: []string{"calendar"}, MeetingsFor: []string{"example.org"}}, {Name: "other", Keys: []string{"other"}, MeetingsFor: []string{"*"}}}
	}, func(t *testing.T, f *fixture) {
		f.verify = func(token string) (*auth.Claims, error) {
			key, joins := strings.CutSuffix(token, " participant")
			return &auth.Claims{Key: key, Video: &auth.Grants{RoomCreate: true, RoomJoin: joins}}, nil
		}
		f.visit("clerk", "deputy", "visitor")
		private := f.expect("", "user=clerk", "POST ", `{}`)
		f.base = applicationPath
		const key, body = "Bearer calendar", `{"owner": "clerk@example.org", "title": "Budget", "organisers": ["deputy@example.org"]}`
		f.expect("unauthenticated", key+" participant", "POST ", body)
		f.expect("forbidden", "Bearer unscoped", "POST ", body)
		for code, owner := range map[string]string{"forbidden": "clerk@example.com", "unknown_user": "new@example.org", "cannot_own": "visitor@example.org"} {
			f.expect(code, key, "POST ", `{"owner": "`+owner+`"}`)
		}
		id := f.expect("", key, "POST ", body).ID
		f.expect("not_found", "Bearer other", "DELETE /"+id, "")
		f.expect("not_found", key, "GET /"+private.ID, "")
		f.expect("", key, "PATCH /"+id, `{"access": "colleagues"}`)
		if list := f.expect("", key, "GET ?owner=clerk@example.org", "").Meetings; len(list) != 1 || list[0].Title != "Budget" || list[0].Access != "colleagues" {
			t.Errorf("the scope's meetings: %+v", list)
		}
		hosted := len(f.api.Directory.HostedBy("id-deputy"))
		if f.expect("", key, "DELETE /"+id, ""); hosted != 1 || f.api.Directory.Get(id) != nil {
			t.Errorf("the co-organiser had %d meetings, and %v is left", hosted, f.api.Directory.Get(id))
		}
	})
}

func TestOriginBehindProxy(t *testing.T) {
	const public = "https://meet.example.org:8443"
	run(t, func(cfg *config.Config) { cfg.Meetings.URL = public + "/" }, func(t *testing.T, f *fixture) {
		for seen, want := range map[string]string{
			"http://meet.example.org": public, "https://MEET.example.org": public, "http://127.0.0.1:7880": public, "https://upstream": public,
			"https://node.example.org:7880": public, "https://alias.example.org": "https://alias.example.org",
			"https://visio/?host=visio": "https://visio", "https://192.0.2.7/?host=192.0.2.7": "https://192.0.2.7",
			"https://upstream/?host=visio": public,
		} {
			if got := f.api.Origin(httptest.NewRequest("GET", seen, nil)); got != want {
				t.Errorf("%s: %s, want %s", seen, got, want)
			}
		}
	})
}
