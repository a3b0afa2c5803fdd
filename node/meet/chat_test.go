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
		joinedMs := make(map[string]int64)
		f.call = func(_ context.Context, _ string, q proto.Message) (proto.Message, error) {
			if who, ok := q.(*livekit.RoomParticipantIdentity); ok {
				return &livekit.ParticipantInfo{Identity: who.Identity, JoinedAtMs: joinedMs[who.Identity]}, nil
			}
			return nil, nil
		}
		join := func(user string) string {
			r := f.expect("", "user="+user, "POST /join", joinBody(m))
			joinedMs[r.Identity] = cmp.Or(joinedMs[r.Identity], time.Now().UnixMilli())
			return "Bearer " + r.Pass
		}
		host := join("host")
		record := func(text string, age time.Duration) {
			sender := &livekit.ParticipantInfo{Identity: "host"}
			f.chat.Record(events.Chat{Room: directory.RoomName(m.ID), Sender: sender, ID: text[:1], Text: text, Age: age})
			time.Sleep(time.Second)
		}
		say := func(text string) { record(text, 0) }
		reads := func(pass, want string) {
			t.Helper()
			got, r := "", f.expect("", pass, "GET /chat", "")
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
		record("l", 500*time.Millisecond) // written before Bob came
		reads(bob, "")
		f.expect("forbidden", join("bob"), "POST /chat/history", `{"on":true}`)
		f.expect("", host, "POST /chat/history", `{"on":true}`)
		reads(join("bob"), "abl")
		f.expect("forbidden", "Bearer "+f.expect("", "", "POST /open", joinBody(m)).Pass, "GET /chat", "")

		for _, letter := range "cdefghijkmnopq" {
			say(strings.Repeat(string(letter), 15_000))
		}
		reads(host, "defghijkmnopq")

		f.observe(&livekit.WebhookEvent{Event: events.RoomFinished, Room: &livekit.Room{Name: directory.RoomName(m.ID)}})
		if reads(host, ""); f.entries("meet/chat/") > 0 {
			t.Error("messages outlast the meeting")
		}
	})
}

func TestFloodOnlyDisplacesItsSendersMessages(t *testing.T) {
	for _, size := range []int{1, 15_000} {
		run(t, withProvider, func(t *testing.T, f *fixture) {
			m, _ := f.hostMeeting()
			f.call = func(context.Context, string, proto.Message) (proto.Message, error) {
				return new(livekit.ParticipantInfo), nil
			}
			say := func(identity, id, text string) {
				sender := &livekit.ParticipantInfo{Identity: identity}
				f.chat.Record(events.Chat{Room: directory.RoomName(m.ID), Sender: sender, ID: id, Text: text})
			}
			say("ann", "first", "agenda")
			for i := range 210 {
				say(fmt.Sprint("guest-aaaaaaaaaaaaaaaa-tab", i), fmt.Sprint(i), strings.Repeat("x", size))
			}
			got := f.expect("", "user=host", "GET /"+m.ID+"/chat", "").Messages
			if got[0].Text != "agenda" || len(got) != map[int]int{1: 200, 15_000: 14}[size] {
				t.Errorf("after messages of %d bytes, %d remain, from %.10q", size, len(got), got[0].Text)
			}
		})
	}
}
