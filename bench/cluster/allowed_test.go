package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// within returns claims for a room that may be served only in some regions.
func within(room, who, regions string) *auth.Claims {
	c := &auth.Claims{Identity: who, Name: who, Video: &auth.Grants{RoomJoin: true, Room: room}}
	if regions != "" {
		c.LimitRegions(regions)
	}
	return c
}

// A room is served in the regions that the configuration or its token allow, and nowhere else: not for people in
// another region, nor around a cut, nor without a quorum, nor after its nodes have failed.
func TestRoomStaysInItsRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 22, 5*time.Millisecond, func(c *config.Config) {
			c.RoomRegions = config.RoomRegions{"cabinet-*": {"paris", "brest"}}
		}, "paris", "lyon", "brest")
		join := func(entry string, claims *auth.Claims) (*Client, string, error) {
			cl, err := c.Connect(entry, client.Options{Token: c.Token(claims), SDK: livekit.ClientInfo_JS}, "")
			if err != nil {
				return nil, "", err
			}
			t.Cleanup(func() { _ = cl.Close() })
			return cl, livekit.NodeOf(cl.Join().Participant), nil
		}
		on := func(entry string, claims *auth.Claims, want ...string) *Client {
			t.Helper()
			cl, node, err := join(entry, claims)
			check(t, err)
			if !strings.Contains(fmt.Sprint(want), node) {
				t.Errorf("%s in %s through %s is on %s, want %s", claims.Identity, claims.Video.Room, entry, node, want)
			}
			return cl
		}
		// livekit-client asks validate for the reason after a refusal.
		refused := func(entry string, claims *auth.Claims, want string) {
			t.Helper()
			if _, node, err := join(entry, claims); err == nil {
				t.Errorf("%s joined %s on %s", claims.Identity, claims.Video.Room, node)
				return
			}
			status, text := c.get(entry, "/rtc/validate?access_token="+c.Token(claims))
			if status == http.StatusOK || !strings.Contains(text, want) {
				t.Errorf("%s in %s: HTTP %d %s, want %q", claims.Identity, claims.Video.Room, status, text, want)
			}
		}
		ann := on("paris", within("cabinet-1", "ann", ""), "paris")
		bob := on("brest", within("cabinet-1", "bob", ""), "brest")
		on("lyon", within("cabinet-1", "cleo", ""), "paris", "brest")
		on("lyon", within("cabinet-2", "dora", "brest, lyon"), "brest")
		refused("lyon", within("cabinet-3", "emil", "lyon"), "the configuration only in brest, paris")
		on("paris", within("planning", "ann", "lyon"), "lyon")
		on("paris", within("standup", "ann", ""), "paris")
		on("lyon", within("standup", "bob", "paris"), "paris")
		on("lyon", within("standup", "cleo", ""), "paris") // because of bob
		refused("lyon", within("standup", "dora", "lyon"), "is open in other regions than lyon")

		sound := ann.PublishAudio(20)
		bob.WaitPackets(sound.Info.Sid, 50)
		c.Net.Cut("paris", "brest")
		time.Sleep(10 * time.Second)
		for _, x := range crossings(c.Show("paris", "cabinet-1")) {
			if x.from == "lyon" || x.to == "lyon" {
				t.Errorf("%d packets went from %s to %s", x.packets, x.from, x.to)
			}
		}
		c.Net.Heal("paris", "brest")

		// The client of somebody whose node failed continues through a node outside, which does not serve it.
		c.Kill("paris")
		time.Sleep(3 * time.Second)
		again := c.goOn("lyon", ann)
		again.Wait("bob", func() bool { return again.Participants()["bob"] != nil })
		for _, n := range c.Show("lyon", "cabinet-1").Nodes {
			for _, p := range n.Participants {
				if n.Node != "brest" {
					t.Errorf("%s serves %s after paris failed", n.Node, p.Identity)
				}
			}
		}
		c.Kill("brest")
		withoutQuorum()
		refused("lyon", within("cabinet-1", "emil", ""), "try again")
		refused("lyon", within("cabinet-4", "emil", ""), "try again")
		refused("lyon", within("new", "emil", "paris"), "try again")
		on("lyon", within("new", "emil", "lyon"), "lyon")
		refused("lyon", within("new", "fay", "paris"), "try again")
	})
}

// Without a quorum, a room opens in Paris for a token that allows only Paris, and another one of its name in Lyon. They
// never merge, whichever is recorded first: somebody has to join again.
func TestRoomsOfDifferentRegionsDoNotMerge(t *testing.T) {
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			c := Start(t, 24+seed, 20*time.Millisecond, "paris", "lyon", "brest")
			pairs := [][2]string{{"node-paris", "node-lyon"}, {"node-paris", "node-brest"}, {"node-lyon", "node-brest"}}
			for _, p := range pairs {
				c.Net.Cut(p[0], p[1])
			}
			withoutQuorum()
			ann := c.JoinAs("paris", within("standup", "ann", "paris"))
			bob := c.JoinAs("lyon", within("standup", "bob", ""))
			for _, p := range pairs {
				c.Net.Heal(p[0], p[1])
			}
			for range 60 {
				time.Sleep(time.Second)
				if ann.Participants()["bob"] != nil || bob.Participants()["ann"] != nil {
					t.Fatal("somebody in Lyon meets somebody who may be served in Paris only")
				}
			}
			gone := 0
			for _, cl := range []*Client{ann, bob} {
				select {
				case <-cl.Left():
					gone++
				default:
				}
			}
			t.Logf("%d had to join again", gone)
			if gone != 1 {
				t.Errorf("%d people had to join again, want 1", gone)
			}
		})
	}
}
