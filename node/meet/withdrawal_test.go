package meet

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"google.golang.org/protobuf/proto"

	"maille/node/files"
	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	filespb "maille/proto/files"
	meshpb "maille/proto/mesh"
)

func TestWaitingRoomForAParticipant(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		identity := f.expect("", "user=eve", "POST /join", joinBody(m)).Identity
		hold, ids := fmt.Sprintf(`{"identity":%q,"name":"Eve"}`, identity),
			fmt.Sprintf(`{"ids":[%q]}`, credentials.ParseAttendee(identity))
		f.expect("", "user=host", "POST /hold", hold)
		f.expect("", "user=host", "POST /lock", `{"on":true}`)
		if r := f.expect("", "user=eve", "POST /join", joinBody(m)); !r.Held || r.Reason != "approval" {
			t.Errorf("she gets %+v", r)
		}
		if r := f.expect("", "user=host", "GET /state", ""); len(r.Waiting) != 1 || !r.Waiting[0].Held ||
			len(r.Removed) != 0 {
			t.Errorf("waiting: %+v; removed: %+v", r.Waiting, r.Removed)
		}
		f.expect("", "user=host", "POST /admit", ids)
		if f.expect("", "user=eve", "POST /join", joinBody(m)).Token == "" {
			t.Error("she was not brought back")
		}
		for _, step := range [][2]string{{"hold", hold}, {"refuse", ids}, {"admit", ids}} {
			f.expect("", "user=host", "POST /"+step[0], step[1])
		}
		f.expect("removed", "user=eve", "POST /join", joinBody(m))
	})
}

func TestRestoreCanEndSignInsAndShares(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.visit("deputy")
		f.expect("", "user=host", "POST /"+m.ID+"/organisers", `{"email":"deputy@example.org"}`)
		draft := files.Draft{Room: directory.RoomName(m.ID), Group: "a", Kind: filespb.Kind_MINUTES, Extension: "md"}
		if _, _, err := f.opts.Files.Write(t.Context(), draft, []byte("minutes")); err != nil {
			t.Fatal(err)
		}
		f.expect("", "user=host", "POST /"+m.ID+"/shares", `{"items":["a-minutes"]}`)
		synctest.Wait()
		now := time.Now()
		hash, _ := proto.Marshal(wrapperspb.String("hash"))
		session := &meshpb.Entry{
			Key: "signin/id-host/0946684800a", Value: hash, Version: 1,
			ExpiresMs: now.Add(time.Hour).UnixMilli(),
		}
		saved := f.deps.Store.Snapshot().WithEntries([]*meshpb.Entry{session})
		if got := RevivedBy(saved, now); got != (Revived{1, 1, 1, 1}) {
			t.Errorf("the snapshot revives %+v", got)
		}
		ended := EndShares(EndSignIns(saved, now), now)
		if got := RevivedBy(ended, now); got != (Revived{Invitations: 1, Organisers: 1}) {
			t.Errorf("with both flags, it revives %+v", got)
		}
		for e := range ended.Entries() {
			f.deps.Store.Learn(e)
		}
		if s := f.api.Checker.SignIn; !s.Ended("id-host/0946684800a") || !s.Ended("id-other/0946684800b") ||
			s.Ended("id-host/0946684900c") {
			t.Error("exactly the sessions from before the restore should have ended, even if the snapshot lacks them")
		}
	})
}
