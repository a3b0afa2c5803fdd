package meet

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/meet/directory"
	"maille/node/room/events"
	"maille/proto/livekit"
)

func TestChatHistory(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		permission := &livekit.ParticipantPermission{CanPublishData: true}
		joinedMs := make(map[string]int64)
		f.call = func(_ context.Context, _ string, q proto.Message) (proto.Message, error) {
			if who, ok := q.(*livekit.RoomParticipantIdentity); ok {
				return &livekit.ParticipantInfo{
					Identity: who.Identity, Permission: permission,
					JoinedAtMs: joinedMs[who.Identity],
				}, nil
			}
			return nil, nil
		}
		join := func(user string) string {
			r := f.expect("", "user="+user, "POST /join", joinBody(m))
			joinedMs[r.Identity] = cmp.Or(joinedMs[r.Identity], time.Now().UnixMilli())
			return "Bearer " + r.Pass
		}
		host := join("host")
		answer := func(text, follows string) {
			f.expect("", host, "POST /chat", fmt.Sprintf(`{"id":%.10q,"text":%q,"follows":%q}`, text, text, follows))
			time.Sleep(time.Second)
		}
		say := func(text string) { answer(text, "") }
		reads := func(pass, want string) {
			t.Helper()
			got, r := "", f.expect("", pass, "GET /chat?entered=1.forged", "")
			for _, message := range r.Messages {
				got += message.Text[:1]
			}
			if got != want {
				t.Errorf("read %q, want %q", got, want)
			}
		}

		say("a")
		reads(join("ann"), "")
		say("b")
		say("a") // a retry
		reads(join("ann"), "b")
		bob := join("bob")
		f.expect("", host, "POST /chat", `{"id":"late","text":"l","age_ms":500}`) // written before Bob came
		reads(bob, "")
		f.expect("forbidden", join("bob"), "POST /chat/history", `{"on":true}`)
		f.expect("", host, "POST /chat/history", `{"on":true}`)
		reads(join("bob"), "abl")
		f.expect("forbidden", "Bearer "+f.expect("", "", "POST /open", joinBody(m)).Pass, "GET /chat", "")

		answer("2", "1")
		answer("1", "late")
		reads(host, "abl12")

		for _, letter := range "cdefg" {
			say(strings.Repeat(string(letter), 15_000))
		}
		reads(host, "defg")
		permission.CanPublishData = false
		f.expect("forbidden", host, "POST /chat", `{"id":"x","text":"x"}`)

		f.observe(&livekit.WebhookEvent{Event: events.RoomFinished, Room: &livekit.Room{Name: directory.RoomName(m.ID)}})
		if reads(host, ""); f.entries("meet/chat/") > 0 {
			t.Error("messages outlast the meeting")
		}
	})
}
