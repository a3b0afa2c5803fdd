package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/proto/livekit"
)

func TestHostTurnsPrivateChatOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 11904)
		ann := c.visit("lyon", "Ann", link).enters("guest")
		want := func(allowed bool, attribute string) {
			t.Helper()
			state := read[struct {
				PrivateChat bool `json:"private_chat"`
			}](ann, "state")
			if state.PrivateChat != allowed {
				t.Fatalf("the state allows private messages: %t", state.PrivateChat)
			}
			host.wantAttribute(ann, livekit.PrivateChatOffAttribute, attribute)
			ann.wantAttribute(host, livekit.PrivateChatOffAttribute, attribute)
		}
		want(true, "")
		ann.expect("forbidden", "POST chat/private", object{"on": false})
		host.act("chat/private", object{"on": false})
		want(false, "true")
		c.failOver("lyon", "brest", ann)
		want(false, "true")

		ann.reload()
		host.reload()
		c.waitFor(5*time.Minute, "the room to close", func() bool {
			time.Sleep(5 * time.Second)
			return len(c.Status("paris").Rooms) == 0
		})
		time.Sleep(propagation)
		ann.enters("guest")
		host.enters("host")
		want(false, "true")
		host.expect("", "PATCH ", object{"private_chat": true})
		time.Sleep(2 * propagation)
		want(true, "")
	})
}
