package integration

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

// regionClaims returns claims that restrict a room to the given regions.
func regionClaims(room, who, regions string) *auth.Claims {
	c := &auth.Claims{Identity: who, Name: who, Video: &auth.Grants{RoomJoin: true, Room: room}}
	if regions != "" {
		c.LimitRegions(regions)
	}
	return c
}

// A room is served only in the regions that the configuration or the token allows. This also holds for participants in
// other regions, during a partition, without a quorum, and after the room's nodes have failed.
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
		// After a rejected join, livekit-client fetches the reason from /rtc/validate.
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
		ann := on("paris", regionClaims("cabinet-1", "ann", ""), "paris")
		bob := on("brest", regionClaims("cabinet-1", "bob", ""), "brest")
		on("lyon", regionClaims("cabinet-1", "cleo", ""), "paris", "brest")
		on("lyon", regionClaims("cabinet-2", "dora", "brest, lyon"), "brest")
		refused("lyon", regionClaims("cabinet-3", "emil", "lyon"), "the configuration only in brest, paris")
		on("paris", regionClaims("planning", "ann", "lyon"), "lyon")
		on("paris", regionClaims("standup", "ann", ""), "paris")
		on("lyon", regionClaims("standup", "bob", "paris"), "paris")
		on("lyon", regionClaims("standup", "cleo", ""), "paris") // bob's token restricted the room to paris
		refused("lyon", regionClaims("standup", "dora", "lyon"), "is already open in regions other than lyon")

		audio := ann.PublishAudio(20)
		bob.WaitPackets(audio.Info.Sid, 50)
		c.Net.Cut("paris", "brest")
		time.Sleep(10 * time.Second)
		for _, x := range crossings(c.Show("paris", "cabinet-1")) {
			if x.from == "lyon" || x.to == "lyon" {
				t.Errorf("%d packets went from %s to %s", x.packets, x.from, x.to)
			}
		}
		c.Net.Heal("paris", "brest")

		// After her node fails, ann resumes through a node outside the allowed regions. That node must not serve her.
		c.Kill("paris")
		time.Sleep(3 * time.Second)
		again := c.resumeVia("lyon", ann)
		again.Wait("bob", func() bool { return again.Participants()["bob"] != nil })
		for _, n := range c.Show("lyon", "cabinet-1").Nodes {
			for _, p := range n.Participants {
				if n.Node != "brest" {
					t.Errorf("%s serves %s after paris failed", n.Node, p.Identity)
				}
			}
		}
		c.Kill("brest")
		waitQuorumLoss()
		refused("lyon", regionClaims("cabinet-1", "emil", ""), "retry")
		refused("lyon", regionClaims("cabinet-4", "emil", ""), "retry")
		refused("lyon", regionClaims("new", "emil", "paris"), "retry")
		on("lyon", regionClaims("new", "emil", "lyon"), "lyon")
		refused("lyon", regionClaims("new", "fay", "paris"), "retry")
	})
}

// Without a quorum, a room opens in Paris with a token that allows only Paris, and a room with the same name opens in
// Lyon. The two rooms never merge, regardless of which one Raft commits first, so one participant has to rejoin.
func TestRoomsOfDifferentRegionsDoNotMerge(t *testing.T) {
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			c := Start(t, 24+seed, 20*time.Millisecond, "paris", "lyon", "brest")
			pairs := [][2]string{{"node-paris", "node-lyon"}, {"node-paris", "node-brest"}, {"node-lyon", "node-brest"}}
			for _, p := range pairs {
				c.Net.Cut(p[0], p[1])
			}
			waitQuorumLoss()
			ann := c.JoinAs("paris", regionClaims("standup", "ann", "paris"))
			bob := c.JoinAs("lyon", regionClaims("standup", "bob", ""))
			for _, p := range pairs {
				c.Net.Heal(p[0], p[1])
			}
			for range 60 {
				time.Sleep(time.Second)
				if ann.Participants()["bob"] != nil || bob.Participants()["ann"] != nil {
					t.Fatal("a participant in Lyon shares a room with one who is restricted to Paris")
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
				t.Errorf("%d participants had to join again, want 1", gone)
			}
		})
	}
}
