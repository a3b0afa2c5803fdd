package integration

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

func TestEarlierTokenDoesNotRestoreAPermission(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 1321, 5*time.Millisecond, "paris", "lyon")
		api := c.backend("lyon", &auth.Grants{RoomAdmin: true, Room: "class"})
		token := func() string {
			token, err := auth.Mint(apiKey, apiSecret, defaultClaims("ann", "class"), time.Hour)
			check(t, err)
			return token
		}
		var ann *Client
		enter := func(what, node, token string, want ...livekit.TrackSource) {
			t.Helper()
			ann = c.join(node, node, "", client.Options{Token: token})
			time.Sleep(time.Second)
			info := new(livekit.ParticipantInfo)
			api.do("RoomService/GetParticipant", &livekit.RoomParticipantIdentity{Room: "class", Identity: "ann"}, info)
			if p := info.Permission; !p.CanPublish || !slices.Equal(p.CanPublishSources, want) {
				t.Errorf("%s: %v, want the sources %v", what, p, want)
			}
		}
		leave := func() {
			check(t, ann.Close())
			time.Sleep(time.Second)
		}
		allow := func(sources ...livekit.TrackSource) {
			api.do("RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{
				Room: "class", Identity: "ann", Permission: &livekit.ParticipantPermission{CanSubscribe: true, CanPublish: true, CanPublishSources: sources},
			}, new(livekit.ParticipantInfo))
		}
		const camera = livekit.TrackSource_CAMERA
		first := token()
		enter("at first", "paris", first)
		refreshed, _ := ann.refreshed(t)
		allow(camera)
		immediate := token()
		leave()
		enter("the first token, on another node", "lyon", first, camera)
		leave()
		enter("a token that was issued just after the change", "paris", immediate)
		leave()
		time.Sleep(12 * time.Minute) // the room and the session's records are gone
		enter("an earlier refreshed token", "paris", refreshed, camera)
		allow()
		leave()
		enter("the first token, once the permission is back", "lyon", first)
	})
}

// The setting gives what token_revocation gives on LiveKit's server.
func TestRevocationOfUnknownIdentities(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 1322, 0, func(cfg *config.Config) { cfg.Room.RevocationS = 3600 }, "paris")
		api := c.backend("paris", &auth.Grants{RoomAdmin: true, Room: "class"})
		token := func(identity string, ttl time.Duration) string {
			token, err := auth.Mint(apiKey, apiSecret, defaultClaims(identity, "class"), ttl)
			check(t, err)
			return token
		}
		remove := func(identity string, before int64, want string) {
			t.Helper()
			q := &livekit.RoomParticipantIdentity{Room: "class", Identity: identity, RevokeTokenTs: before}
			if code := api.call("RoomService/RemoveParticipant", q, new(livekit.RemoveParticipantResponse)); code != want {
				t.Errorf("removing %s: %q, want %q", identity, code, want)
			}
		}
		invited, spare := token("ann", time.Hour), token("cleo", time.Hour)
		time.Sleep(2 * time.Minute)
		recent, bobs := token("ann", time.Hour), token("bob", time.Hour)
		time.Sleep(time.Second)
		remove("ann", 0, "not_found")
		remove("bob", time.Now().Unix(), "")
		c.wantJoin("an unused token", "paris", invited, http.StatusUnauthorized)
		c.wantJoin("a token before revoke_token_ts", "paris", bobs, http.StatusUnauthorized)
		c.wantJoin("a token of the last minute", "paris", recent, http.StatusOK)

		cleo := c.join("paris", "paris", "", client.Options{Token: token("cleo", time.Minute)})
		time.Sleep(time.Second)
		remove("cleo", 0, "")
		_ = cleo.Close()
		time.Sleep(12 * time.Minute)
		c.wantJoin("a token that outlasts the one in use", "paris", spare, http.StatusUnauthorized)
	})
}
