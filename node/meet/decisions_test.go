package meet

import (
	"fmt"
	"testing"
	"time"

	"maille/node/auth"
	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/node/room/events"
	"maille/node/signal"
	"maille/proto/livekit"
)

func TestRemovedGuestCannotReturnBySigningIn(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		const browser = "__Host-" + webapi.BrowserCookie + "=laptop"
		m := f.expect("", "user=ann", "POST", `{"access":"link"}`)
		at := "POST /" + m.ID
		guest := f.expect("", browser, at+"/join", joinBody(m))
		f.expect("", "user=ann", at+"/remove", fmt.Sprintf(`{"identity":%q}`, guest.Identity))
		f.expect("removed", browser+"; user=eve", at+"/join", joinBody(m))
		f.expect("", browser+"; user=ann", at+"/join", "")
		f.expect("", "user=bob", at+"/join", joinBody(m))
	})
}

func TestAdmissionsEndWithTheirMeeting(t *testing.T) {
	for name, end := range map[string]func(f *fixture, id string){
		"ended":   func(f *fixture, id string) { f.expect("", "user=ann", "POST /"+id+"/end", "") },
		"revoked": func(f *fixture, id string) { f.expect("", "user=ann", "POST /"+id+"/revoke", "") },
		"deleted": func(f *fixture, id string) { f.expect("", "user=ann", "DELETE /"+id, "") },
		"left": func(f *fixture, id string) {
			f.observe(&livekit.WebhookEvent{Event: events.RoomFinished, Room: &livekit.Room{Name: directory.RoomName(id), Sid: "RM_1"}})
		},
	} {
		run(t, withProvider, func(t *testing.T, f *fixture) {
			over, running := f.expect("", "user=ann", "POST", "").ID, f.expect("", "user=ann", "POST", "").ID
			for _, id := range []string{over, running} {
				f.expect("", "user=ann", "POST /"+id+"/admit", `{"ids":["guest-aaaaaaaaaaaaaaaa"]}`)
			}
			end(f, over)
			kept := f.api.Decisions.Admitted(f.api.Decisions.Controls(f.api.Directory.Get(running)),
				"guest-aaaaaaaaaaaaaaaa")
			if n := f.entries("meet/admitted/"); n != 1 || !kept {
				t.Errorf("%s: there are %d admissions, want only that of %s", name, n, running)
			}
		})
	}
}

func TestOnlyASessionThatOutlastedALockGetsPastIt(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m := f.expect("", "user=ann", "POST", `{"access":"link"}`)
		at, joined := "POST /"+m.ID, time.Now()
		guest := f.expect("", "", at+"/join", joinBody(m))
		time.Sleep(time.Second)
		f.expect("", "user=ann", at+"/lock", `{"on":true}`) // the room does not list the guest
		resume := func(tokenIssued time.Time) {
			seat := credentials.Seat{
				Attendee:   credentials.ParseAttendee(guest.Identity),
				AdmittedMs: joined.UnixMilli(),
			}
			claims := &auth.Claims{
				Attributes: seat.Attributes(), Video: new(auth.Grants),
				Session: &auth.Session{Joined: joined.UnixMilli()}, NotBefore: tokenIssued,
			}
			if err := f.admission.CheckJoin(&signal.Join{
				Room: directory.RoomName(m.ID), Claims: claims,
				Reconnect: true,
			}); err != nil {
				t.Fatal(err)
			}
		}
		resume(joined)
		f.expect("locked", "Bearer "+guest.Pass, at+"/join", "")
		resume(time.Now())
		f.expect("", "user=ann", at+"/lock", `{"on":true}`)
		f.expect("", "Bearer "+guest.Pass, at+"/join", "")
	})
}

func TestWaitingPageEntersOnlyByAHostsDecision(t *testing.T) {
	for name, pass := range map[string]func(f *fixture, id string){
		"the room closes": func(f *fixture, id string) {
			room := &livekit.Room{Name: directory.RoomName(id), Sid: "RM_1"}
			f.observe(&livekit.WebhookEvent{Event: events.RoomFinished, Room: room})
		},
		"the hold expires": func(*fixture, string) { time.Sleep(25 * time.Hour) },
		"the next meeting starts": func(f *fixture, id string) {
			f.expect("", "user=ann", "POST /"+id+"/end", "")
			f.expect("", "user=ann", "POST /"+id+"/join", "")
		},
	} {
		run(t, withProvider, func(t *testing.T, f *fixture) {
			const browser = "__Host-" + webapi.BrowserCookie + "=laptop"
			m := f.expect("", "user=ann", "POST", `{"access":"link"}`)
			at, poll := "POST /"+m.ID, `{"waiting":true,`+joinBody(m)[1:]
			guest := f.expect("", browser, at+"/join", joinBody(m))
			f.expect("", "user=ann", at+"/hold", fmt.Sprintf(`{"identity":%q}`, guest.Identity))
			pass(f, m.ID)
			if f.expect("", browser, at+"/join", poll).Token != "" {
				t.Fatalf("%s: the page enters by itself", name)
			}
			waiting := f.expect("", "user=ann", "GET /"+m.ID+"/state", "").Waiting
			f.expect("", "user=ann", at+"/admit", fmt.Sprintf(`{"ids":[%q]}`, waiting[0].ID))
			if f.expect("", browser, at+"/join", poll).Token == "" {
				t.Errorf("%s: the page stays out after its admission", name)
			}
			if f.expect("", "", at+"/join", joinBody(m)).Token == "" {
				t.Errorf("%s: the open link still asks for admission", name)
			}
		})
	}
}
