package integration

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node"
	"maille/node/auth"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// An application is added to a running cluster and removed again, while another application's meeting continues.
func TestReloadDuringAMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edited, level := true, new(slog.LevelVar)
		c := start(t, 490, 5*time.Millisecond, func(o *node.Options) {
			original := o.Config
			o.LogLevel, o.LoadConfig = level, func(context.Context) (config.Config, error) {
				if edited {
					return withTaxApplication(original), nil
				}
				return original, nil
			}
		}, "paris", "lyon")
		reload := func(name string) {
			t.Helper()
			if changes, err := c.Nodes[name].Node.Reload(t.Context()); err != nil || changes.NeedsRestart != nil {
				t.Fatal(changes, err)
			}
		}
		reported := func(text string) bool {
			time.Sleep(5 * time.Second)
			return slices.ContainsFunc(c.Status("paris").Problems, func(p *adminpb.Problem) bool { return strings.Contains(p.Text, text) })
		}
		token := func(room, identity, preset string) string {
			token, err := auth.Mint("tax", apiSecret, &auth.Claims{Identity: identity, RoomPreset: preset, Video: &auth.Grants{RoomJoin: true, Room: room}}, time.Hour)
			check(t, err)
			return token
		}
		hooks := c.startReceiver(t, func(*livekit.WebhookEvent) int { return http.StatusOK })
		ann, bob := c.Join("paris", "standup", "ann"), c.Join("lyon", "standup", "bob")
		audio := ann.PublishAudio(20)
		c.Join("paris", "tax-early", "eve")
		c.wantJoin("before the reload", "paris", token("tax-1", "tom", ""), http.StatusUnauthorized)

		reload("paris")
		if !reported("do not have the same scopes") {
			t.Error("status does not report that only one node was reloaded")
		}
		reload("lyon")
		if reported("do not have the same") || !reported(`"`+apiKey+`" matches no scope`) || level.Level() != slog.LevelError {
			t.Errorf("log level %v, problems %v", level, c.Status("paris").Problems)
		}
		c.wantJoin("outside the scope", "paris", token("standup", "tom", ""), http.StatusForbidden)
		c.wantJoin("another scope's preset", "paris", token("tax-1", "tom", "court"), http.StatusForbidden)
		c.wantJoin("a long identity", "paris", token("tax-1", "maximilian", ""), http.StatusBadRequest)
		c.wantJoin("the new key", "paris", token("tax-1", "tom", "shared"), http.StatusOK)
		api := c.backend("lyon", &auth.Grants{RoomCreate: true, RoomRecord: true})
		time.Sleep(5 * time.Second)
		if code := api.call("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "tax-2"}, new(livekit.Room)); code != "resource_exhausted" {
			t.Errorf("a third room, counting one from before the reload: %q", code)
		}
		stream := &livekit.TrackEgressRequest{RoomName: "standup", TrackId: audio.Info.Sid, Output: &livekit.TrackEgressRequest_WebsocketUrl{WebsocketUrl: "ws://10.2.0.1"}}
		if code := api.call("Egress/StartTrackEgress", stream, new(livekit.EgressInfo)); code != "permission_denied" {
			t.Errorf("a denied destination: %q", code)
		}
		if nodes := c.Show("paris", "tax-1").String(); !strings.Contains(nodes, "lyon") {
			t.Errorf("region_cidrs does not apply: %s", nodes)
		}

		edited = false
		reload("paris")
		reload("lyon")
		c.wantJoin("the removed key", "lyon", token("tax-1", "tim", ""), http.StatusUnauthorized)
		c.Join("lyon", "tax-2", "maximilian")
		bob.More(audio.Info.Sid, 100)
		ann.Stays()
		bob.Stays()
		hooks.mu.Lock()
		defer hooks.mu.Unlock()
		if len(hooks.accepted) != 1 || hooks.accepted[0].Room.Name != "tax-1" {
			t.Errorf("webhooks: %v", hooks.accepted)
		}
	})
}

func withTaxApplication(c config.Config) config.Config {
	c.Keys = maps.Clone(c.Keys)
	c.Keys["tax"] = apiSecret
	c.Scopes = config.Scopes{
		{Name: "tax", Keys: []string{"tax"}, Rooms: []string{"tax-*"}, MaxRooms: 2, Webhook: config.Webhook{URLs: []string{webhooksURL}, Events: []string{"room_started"}}},
		{Name: "court", Keys: []string{"court"}, Rooms: []string{"court-*"}, Presets: []string{"court"}},
	}
	c.Room.Presets = config.RoomPresets{"court": {}, "shared": {}}
	c.Limit.MaxParticipantIdentityLength, c.LogLevel = 5, "error"
	c.RegionCIDRs = config.Networks{"lyon": {netip.MustParsePrefix("0.0.0.0/0")}}
	c.Destinations.Deny = config.Prefixes{netip.MustParsePrefix("10.2.0.0/16")}
	return c
}
