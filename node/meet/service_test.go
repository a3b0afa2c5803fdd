package meet

import (
	"context"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"
	"unicode"

	"google.golang.org/protobuf/proto"

	"maille/node/config"
	"maille/node/meet/credentials"
	"maille/node/meet/decisions"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

func joinBody(m reply) string { return fmt.Sprintf(`{"link":%q,"name":"ann"}`, path.Base(m.Path)) }

func TestSignedInUsers(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		f.cfg.PerUser, f.deps.Config.Meetings.DialInNumber = 1, "+33199001234"
		f.expect("sign_in_required", "", "POST", "")
		f.expect("forbidden", "user=visitor", "POST", "")
		m := f.expect("", "user=ann", "POST", `{"access":"signed_in"}`)
		f.expect("quota", "user=ann", "POST", "")
		if len(f.expect("", "user=ann", "GET", "").Meetings) != 1 || len(f.expect("", "user=bob", "GET", "").Meetings) != 0 {
			t.Error("a meeting should be listed for its owner only")
		}
		if _, _, known := f.admission.AdmitCaller(directory.PIN(f.api.Directory.Get(m.ID)), "call", "Phone"); known ||
			m.DialIn != nil {
			t.Error("a meeting of signed-in users takes calls")
		}
		join := "POST /" + m.ID + "/join"
		f.expect("sign_in_required", "", join, joinBody(m))
		f.expect("not_found", "user=bob", join, "")
		f.expect("forbidden", "user=bob", "DELETE /"+m.ID, joinBody(m))
		bob := f.expect("", "user=bob", join, joinBody(m))
		again := f.expect("", "Bearer "+bob.Pass, join, `{"name":"ann","tab":"2"}`)
		claims, err := f.deps.Keys.Verify(again.Token)
		if err != nil || claims.Name != "bob" || claims.Attributes[livekit.GuestAttribute] != "" ||
			again.Role != rights.User || again.Identity == bob.Identity {
			t.Errorf("a user's second tab: %+v, %v", claims, err)
		}

		time.Sleep(credentials.PassLife - time.Second)
		renewed := f.expect("", "Bearer "+bob.Pass, join, "")
		time.Sleep(time.Second)
		f.expect("bad_pass", "Bearer "+renewed.Pass, join, "")
		f.expect("", "user=ann", "DELETE /"+m.ID, "")
		f.expect("", "user=ann", "POST", "")
	})
}

func TestReturningPageDoesNotReopenAMeeting(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		at := "POST /" + f.expect("", "user=ann", "POST", "").ID
		pass := "Bearer " + f.expect("", "user=ann", at+"/join", "").Pass
		f.expect("", pass, at+"/join", `{"returning":true}`)
		f.expect("", "user=ann", at+"/end", "")
		f.expect("ended", pass, at+"/join", `{"returning":true}`)
		f.expect("", pass, at+"/join", "")
	})
}

func TestBrowsersOwnMeetingsInDevelopment(t *testing.T) {
	run(t, func(cfg *config.Config) { cfg.Dev = true }, func(t *testing.T, f *fixture) {
		m := f.expect("", "", "POST", "")
		c := m.cookies[0]
		if !c.Secure || !c.HttpOnly || !strings.HasPrefix(c.Name, "__Host-") {
			t.Errorf("the cookie is %s", c)
		}
		for cookies, want := range map[string]rights.Role{c.Name + "=" + c.Value: rights.Host, "": rights.Guest} {
			if got := f.expect("", cookies, "POST /"+m.ID+"/open", joinBody(m)).Role; got != want {
				t.Errorf("with the cookies %q: %s", cookies, got)
			}
		}
	})
}

func TestOneOwnerCannotFillTheStore(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		var m reply
		for range webapi.WriteBurst {
			m = f.expect("", "user=ann", "POST", "")
		}
		f.expect("rate_limited", "user=ann", "POST /"+m.ID+"/end", "")
		over, cancel := context.WithCancel(t.Context())
		cancel()
		for i := range decisions.ShardLimit {
			if err := f.api.Decisions.Repeat(over, &meetpb.Meeting{Id: m.ID, Round: 9}, fmt.Sprint(i),
				new(meetpb.Decision)); err != nil {
				t.Fatal(err)
			}
		}
		f.expect("storage_full", "user=ann", "POST /"+m.ID+"/lock", `{"on":true}`)
		f.expect("", "user=bob", "POST /"+f.expect("", "user=bob", "POST", "").ID+"/lock", `{"on":true}`)
	})
}

func TestUsePostponesExpiry(t *testing.T) {
	run(t, func(cfg *config.Config) { cfg.Meetings.ExpiryDays = 1 }, func(t *testing.T, f *fixture) {
		used, unused := f.expect("", "user=ann", "POST", ""), f.expect("", "user=ann", "POST", "")
		time.Sleep(47 * time.Hour)
		if err := f.postponeExpiry(t.Context(), f.api.Directory.Get(used.ID)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		f.expect("", "", "POST /"+used.ID+"/open", joinBody(used))
		f.expect("not_found", "", "POST /"+unused.ID+"/open", joinBody(unused))
	})
}

func TestOnlyAKnownDeletionClosesARoom(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		deleted := f.expect("", "user=ann", "POST", "").ID
		f.expect("", "user=ann", "DELETE /"+deleted, "")
		p := &livekit.ParticipantInfo{Attributes: credentials.Seat{Attendee: "guest-a"}.Attributes()}
		livekit.SetNode(p, "a")
		for id, want := range map[string]string{deleted: "RoomService/DeleteRoom", "0000aaaaaaaaaa": "RoomService/ListParticipants"} {
			last := ""
			f.call = func(_ context.Context, method string, _ proto.Message) (proto.Message, error) {
				last = method
				return &livekit.ListParticipantsResponse{Participants: []*livekit.ParticipantInfo{p}}, nil
			}
			f.controls.Watch(directory.RoomName(id))
			f.controls.EnforceDue(t.Context(), &f.wg, time.Now())
			if f.wg.Wait(); last != want {
				t.Errorf("the last call is %s, want %s", last, want)
			}
		}
		f.api.CatchUp = func() bool { return false }
		f.expect("unavailable", "", "POST /0000aaaaaaaaaa/open", "")
	})
}

func FuzzClientText(f *testing.F) {
	for _, seed := range []string{"", "e30.", "Ann\u202e\n\x1b[2J", "\xff", strings.Repeat("<", 200)} {
		f.Add(seed)
	}
	m, now := &meetpb.Meeting{Secret: []byte("secret")}, time.Unix(0, 0)
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := credentials.VerifyPass(m, text, now); err != credentials.ErrForged {
			t.Errorf("an unsigned pass: %v", err)
		}
		p := credentials.Pass{
			Name: webapi.Truncate(webapi.OneLine(text), webapi.NameLimit), Tab: webapi.Truncate(text, 64), ExpiresS: 1,
		}
		if got, err := credentials.VerifyPass(m, p.Sign(m), now); err != nil || got != p {
			t.Errorf("%+v came back as %+v, %v", p, got, err)
		}
		if strings.ContainsFunc(p.Name, unicode.IsControl) || strings.ContainsRune(p.Name, '\u202e') {
			t.Errorf("the name is %q", p.Name)
		}
	})
}
