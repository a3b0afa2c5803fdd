package meet

import (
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
		f.deps.Call = func(_ context.Context, _ string, q proto.Message) (proto.Message, error) {
			if who, ok := q.(*livekit.RoomParticipantIdentity); ok {
				return &livekit.ParticipantInfo{Identity: who.Identity, Permission: permission}, nil
			}
			return nil, nil
		}
		join := func(user string) string {
			return "Bearer " + f.expect("", "user="+user, "POST /join", joinBody(m)).Pass
		}
		host := join("host")
		answer := func(text, follows string) {
			f.expect("", host, "POST /chat", fmt.Sprintf(`{"id":%.10q,"text":%q,"follows":%q}`, text, text, follows))
			time.Sleep(time.Second)
		}
		say := func(text string) { answer(text, "") }
		reads := func(pass, entered, want string) string {
			t.Helper()
			got, r := "", f.expect("", pass, "GET /chat?entered="+entered, "")
			for _, message := range r.Messages {
				got += message.Text[:1]
			}
			if got != want {
				t.Errorf("read %q, want %q", got, want)
			}
			return r.Entered
		}

		say("a")
		entered := reads(join("ann"), "", "")
		say("b")
		say("a") // a retry
		reads(join("ann"), entered, "b")
		reads(join("bob"), entered, "")
		f.expect("forbidden", join("bob"), "POST /chat/history", `{"on":true}`)
		f.expect("", host, "POST /chat/history", `{"on":true}`)
		reads(join("bob"), "", "ab")
		f.expect("forbidden", "Bearer "+f.expect("", "", "POST /open", joinBody(m)).Pass, "GET /chat", "")

		answer("2", "1")
		answer("1", "b")
		reads(host, "", "ab12")

		for _, letter := range "cdefg" {
			say(strings.Repeat(string(letter), 15_000))
		}
		reads(host, "", "defg")
		permission.CanPublishData = false
		f.expect("forbidden", host, "POST /chat", `{"id":"x","text":"x"}`)

		f.observe(&livekit.WebhookEvent{Event: events.RoomFinished, Room: &livekit.Room{Name: directory.RoomName(m.ID)}})
		if reads(host, "", ""); len(f.chat.List("")) > 0 {
			t.Error("messages outlast the meeting")
		}
	})
}
