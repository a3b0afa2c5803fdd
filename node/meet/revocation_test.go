package meet

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/files"
	"maille/node/meet/directory"
	"maille/node/meet/recordings"
	"maille/node/room/events"
	filespb "maille/proto/files"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

func TestSharedLinksOutlastTheInvitation(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		draft := files.Draft{Room: directory.RoomName(m.ID), Group: "a", Kind: filespb.Kind_MINUTES, Extension: "json"}
		if _, _, err := f.opts.Files.Write(t.Context(), draft, []byte("{}")); err != nil {
			t.Fatal(err)
		}
		f.expect("", "user=host", "POST /shares", `{"items":["a-minutes"]}`)
		listed := func() string { return path.Base(f.expect("", "user=host", "GET /files", "").Shares[0].Path) }
		key, pass := listed(), f.expect("", "", "POST /join", joinBody(m)).Pass
		// That is how v1.4.0 derives a link, also after a revocation.
		released := func() string {
			for e := range f.deps.Store.Snapshot().Entries() {
				share := new(meetpb.Share)
				if strings.HasPrefix(e.Key, recordings.SharePrefix) && proto.Unmarshal(e.Value, share) == nil {
					return directory.Derive(f.api.Directory.Get(m.ID), "share", share.Nonce)
				}
			}
			return ""
		}
		if key != released() {
			t.Error("a link that v1.4.0 has shared has another key")
		}
		for range 2 {
			f.expect("", "user=host", "POST /revoke", "")
			f.expect("", "", "GET /shared/"+key+"/a-minutes.json", "")
			f.expect("", "", "GET /shared/"+released(), "")
			if listed() != key {
				t.Error("the hosts see another link")
			}
		}
		f.expect("not_found", "", "POST /join", joinBody(m))
		f.expect("not_found", "Bearer "+pass, "POST /join", "{}")
		f.expect("", "user=host", "DELETE /shares/a-minutes", "")
		f.expect("not_found", "", "GET /shared/"+key, "")
	})
}

func TestAttendeesOutlastTheInvitation(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		f.expect("", "user=host", "PATCH", `{"attendance":true}`)
		browser := func() string {
			cookie := f.expect("", "", "POST /open", joinBody(m)).cookies[0]
			return cookie.Name + "=" + cookie.Value
		}
		visitors, sessions := []string{"user=host", "user=ann", browser(), browser()}, 0
		attend := func(credential string) {
			claims, err := f.deps.Keys.Verify(f.expect("", credential, "POST /join", joinBody(m)).Token)
			if err != nil {
				t.Fatal(err)
			}
			sessions++
			p := &livekit.ParticipantInfo{Sid: fmt.Sprint("PA_", sessions), JoinedAt: time.Now().Unix(), Attributes: claims.Attributes}
			f.observe(&livekit.WebhookEvent{Event: events.Joined, Room: &livekit.Room{Name: directory.RoomName(m.ID)}, Participant: p})
		}
		for range 3 {
			for _, credential := range visitors {
				attend(credential)
			}
			revoked := f.expect("", "user=host", "POST /revoke", "")
			m.Path = revoked.Path
			attend("Bearer " + revoked.Pass)
		}
		attendees := make(map[string]int)
		for _, v := range f.expect("", "user=host", "GET /attendance", "").Visits {
			attendees[v.Attendee]++
		}
		if len(attendees) != len(visitors) {
			t.Errorf("%d participants are listed as %v", len(visitors), attendees)
		}
	})
}
