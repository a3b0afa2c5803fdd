package meet

import (
	"fmt"
	"testing"

	"maille/node/room/events"
	"maille/proto/livekit"
)

func TestRemovedGuestCannotReturnBySigningIn(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		const browser = "__Host-" + browserCookie + "=laptop"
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
			f.observe(&livekit.WebhookEvent{Event: events.RoomFinished, Room: &livekit.Room{Name: roomName(id), Sid: "RM_1"}})
		},
	} {
		run(t, withProvider, func(t *testing.T, f *fixture) {
			over, running := f.expect("", "user=ann", "POST", "").ID, f.expect("", "user=ann", "POST", "").ID
			for _, id := range []string{over, running} {
				f.expect("", "user=ann", "POST /"+id+"/admit", `{"ids":["guest-aaaaaaaaaaaaaaaa"]}`)
			}
			end(f, over)
			if table := f.decisions.admissions; table.Len() != 1 || len(table.List(running)) != 1 {
				t.Errorf("%s: the admissions are %v, want only that of %s", name, table.List(""), running)
			}
		})
	}
}
