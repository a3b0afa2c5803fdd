package meet

import (
	"context"
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/meet/directory"
	"maille/node/room/events"
	"maille/proto/livekit"
)

func TestOwnDeletionsDoNotBringBackAnothersMessage(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		f.call = func(context.Context, string, proto.Message) (proto.Message, error) {
			return &livekit.ParticipantInfo{Permission: &livekit.ParticipantPermission{CanPublishData: true}}, nil
		}
		host, ann := f.expect("", "user=host", "POST /join", joinBody(m)), f.expect("", "user=ann", "POST /join", joinBody(m))
		remove := func(by reply, identity, id string) {
			f.expect("", "Bearer "+by.Pass, "POST /chat/delete", fmt.Sprintf(`{"identity":%q,"id":%q}`, identity, id))
			time.Sleep(time.Second) // within the rate limit
		}
		remove(host, "bob", "insult")
		for i := range 510 {
			remove(ann, ann.Identity+"othertab", fmt.Sprint(i))
		}
		sender := &livekit.ParticipantInfo{Identity: "bob"}
		f.chat.Record(events.Chat{Room: directory.RoomName(m.ID), Sender: sender, ID: "insult", Text: "again"})
		if got := f.expect("", "Bearer "+host.Pass, "GET /chat", "").Messages; len(got) > 0 {
			t.Errorf("the history has %v", got)
		}
	})
}
