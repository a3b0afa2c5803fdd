package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// Removing a participant revokes all of its tokens that were issued before revoke_token_ts, on every node. The field
// defaults to the current time.
func TestRevokeTokenTimestamp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 103, 20*time.Millisecond, "paris", "lyon")
		api := c.backend("lyon", &auth.Grants{RoomAdmin: true, Room: "standup"})
		for _, tt := range []struct {
			identity string
			revoke   time.Duration // offset from the removal time; 0 leaves the field unset
			old, new bool          // whether tokens issued before and after the removal work
		}{
			{"default", 0, false, true},
			{"past", -time.Hour, true, true},
			{"future", time.Hour, false, false},
		} {
			token := func() string {
				return c.Token(&auth.Claims{Identity: tt.identity, Video: &auth.Grants{RoomJoin: true, Room: "standup"}})
			}
			old := token()
			joins := func(token string) bool {
				cl, err := c.Connect("paris", client.Options{Token: token}, "")
				if err == nil {
					_ = cl.Close()
				}
				return err == nil
			}
			cl, err := c.Connect("paris", client.Options{Token: old}, "")
			check(t, err)
			time.Sleep(2 * time.Second)
			request := &livekit.RoomParticipantIdentity{Room: "standup", Identity: tt.identity}
			if tt.revoke != 0 {
				request.RevokeTokenTs = time.Now().Add(tt.revoke).Unix()
			}
			api.do("RoomService/RemoveParticipant", request, new(livekit.RemoveParticipantResponse))
			_ = cl.Close()
			time.Sleep(2 * time.Second)
			if got := joins(old); got != tt.old {
				t.Errorf("%s: the old token works: %t", tt.identity, got)
			}
			if got := joins(token()); got != tt.new {
				t.Errorf("%s: a new token works: %t", tt.identity, got)
			}
		}
		c.Join("paris", "standup", "ann")
		time.Sleep(time.Second)
		wrong := &livekit.RoomParticipantIdentity{Room: "standup", Identity: "ann", RevokeTokenTs: time.Now().UnixMilli()}
		if code := api.call("RoomService/RemoveParticipant", wrong, new(livekit.RemoveParticipantResponse)); code != "invalid_argument" {
			t.Errorf("a time in milliseconds: %q", code)
		}
	})
}
