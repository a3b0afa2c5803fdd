package integration

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
)

// Clients on every node get the playout delay configured in the token that created the room. If that token sets no
// delay, the playout-delay header extension is not offered.
func TestPlayoutDelayOfARoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 31, 20*time.Millisecond, "paris", "lyon")
		for room, config := range map[string]json.RawMessage{
			"cinema": json.RawMessage(`{"minPlayoutDelay":100,"maxPlayoutDelay":2000}`), "standup": nil,
		} {
			ann := c.JoinAs("paris", &auth.Claims{
				Identity: "ann", Video: &auth.Grants{RoomJoin: true, Room: room}, RoomConfig: config,
			})
			bob := c.Join("lyon", room, "bob")
			cam := ann.PublishVideo(1, 15, 300)
			bob.WaitPackets(cam.Info.Sid, 15)
			offer := bob.Subscriber().RemoteDescription().SDP
			if got, want := strings.Contains(offer, "/rtp-hdrext/playout-delay"), config != nil; got != want {
				t.Errorf("%s: offered: %t, want %t:\n%s", room, got, want, offer)
			}
		}
	})
}
