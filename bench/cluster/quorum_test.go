package cluster

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

// withoutQuorum waits until no node of the cluster can know a leader.
func withoutQuorum() { time.Sleep(15 * time.Second) }

// meet waits until every client sees all others.
func meet(people map[string]*Client) {
	for _, c := range people {
		c.Wait("the others", func() bool { return len(c.Participants()) == len(people)-1 })
	}
}

// stay checks that everybody is still connected.
func stay(people map[string]*Client) {
	for _, c := range people {
		c.Stays()
	}
}

// hear checks that everybody hears a new track of one of them.
func hear(people map[string]*Client, speaker string) {
	a := people[speaker].PublishAudio(20)
	for name, c := range people {
		if name != speaker {
			c.WaitPackets(a.Info.Sid, 50)
		}
	}
}

// provisional checks that a node has opened a room without Raft.
func provisional(c *Cluster, node, room string) {
	c.t.Helper()
	if r := c.Show(node, room).GetRoom(); r.GetEpoch() != 0 || !r.GetUnrecorded() {
		c.t.Errorf("%s already has %v", node, r)
	}
}

// oneRoom checks that all nodes have the same instance of a room and that Raft has recorded it.
func oneRoom(c *Cluster, room string) {
	c.t.Helper()
	sids := make(map[string]bool)
	for name := range c.Nodes {
		s := c.Show(name, room).GetRoom()
		sids[s.GetSid()] = true
		if s.GetEpoch() == 0 || s.GetUnrecorded() {
			c.t.Errorf("%s: %v", name, s)
		}
	}
	if len(sids) != 1 {
		c.t.Errorf("rooms %v", sids)
	}
}

// Three nodes lose each other. Two of them open the same new room. When they find each other again,
// everybody is in one room, and nobody was thrown out.
func TestRoomsOpenedWithoutQuorumMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 31, 20*time.Millisecond, "paris", "lyon", "brest")
		pairs := [][2]string{{"node-paris", "node-lyon"}, {"node-paris", "node-brest"}, {"node-lyon", "node-brest"}}
		for _, p := range pairs {
			c.Net.Cut(p[0], p[1])
		}
		withoutQuorum()
		all := make(map[string]*Client)
		for node, names := range map[string][]string{"paris": {"ann", "abe"}, "lyon": {"bob", "ben"}} {
			here := make(map[string]*Client)
			for _, name := range names {
				began := time.Now()
				here[name] = c.Join(node, "standup", name)
				all[name] = here[name]
				if d := time.Since(began); d > 4*time.Second {
					t.Errorf("%s joined after %v", name, d)
				}
			}
			meet(here)
			hear(here, names[0])
			provisional(c, node, "standup")
		}
		for _, p := range pairs {
			c.Net.Heal(p[0], p[1])
		}
		meet(all)
		hear(all, "abe")
		time.Sleep(time.Minute)
		stay(all)
		meet(all)
		oneRoom(c, "standup")
	})
}

// Two of five nodes have no quorum. People who open the same new room on both meet at once.
func TestPeopleMeetWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 32, 20*time.Millisecond, "paris", "lyon", "brest", "lille", "nice")
		away := []string{"node-brest", "node-lille", "node-nice"}
		for _, node := range away {
			c.Net.Isolate(node)
		}
		withoutQuorum()
		all := make(map[string]*Client)
		for _, name := range []string{"ann", "bob"} {
			all[name] = c.Join(map[string]string{"ann": "paris", "bob": "lyon"}[name], "standup", name)
		}
		began := time.Now()
		meet(all)
		if d := time.Since(began); d > time.Second {
			t.Errorf("met after %v", d)
		}
		hear(all, "ann")
		provisional(c, "lyon", "standup")
		for _, node := range away {
			c.Net.Rejoin(node)
		}
		time.Sleep(time.Minute)
		stay(all)
		meet(all)
		oneRoom(c, "standup")
	})
}

// With without_quorum: refuse, a new room is refused within 2 s.
func TestNewRoomIsRefusedWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 33, 20*time.Millisecond, func(c *config.Config) { c.WithoutQuorum = config.Refuse }, "paris", "lyon", "brest")
		c.Net.Isolate("node-lyon")
		c.Net.Isolate("node-brest")
		withoutQuorum()
		began := time.Now()
		_, err := c.Connect("paris", client.Options{Token: c.Token(claimsOf("ann", "standup"))}, "")
		if err == nil || !strings.Contains(err.Error(), "HTTP 503") {
			t.Errorf("%v, want a refusal", err)
		}
		if d := time.Since(began); d > 2200*time.Millisecond {
			t.Errorf("refused after %v", d)
		}
	})
}

// A region whose only broken link is the one to the leader's region opens rooms, and people of the third
// region meet there.
func TestRegionCutOffFromLeaderOpensRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 34, 20*time.Millisecond, "paris", "lyon", "brest")
		leader, others := c.Leader()
		cut, third := others[0], others[1]
		c.Net.Cut("node-"+cut, "node-"+leader)
		time.Sleep(10 * time.Second)
		began := time.Now()
		all := map[string]*Client{"ann": c.Join(cut, "standup", "ann")}
		if d := time.Since(began); d > 2*time.Second {
			t.Errorf("opened after %v", d)
		}
		if r := c.Show(third, "standup").GetRoom(); r.GetEpoch() == 0 {
			t.Errorf("not recorded: %v", r)
		}
		all["bob"] = c.Join(third, "standup", "bob")
		meet(all)
		hear(all, "ann")
		c.Net.Heal("node-"+cut, "node-"+leader)
		time.Sleep(time.Minute)
		stay(all)
		oneRoom(c, "standup")
	})
}

// A region with a meeting is cut off for so long that the others close its room, and open another one of
// the same name. When the region is back, nobody was thrown out, and everybody is in one room.
func TestMeetingSurvivesLongCut(t *testing.T) {
	for _, reopened := range []bool{false, true} {
		t.Run(fmt.Sprintf("reopened=%v", reopened), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 35, 20*time.Millisecond, "paris", "lyon", "brest")
				all := make(map[string]*Client)
				join := func(node, name string) {
					all[name] = c.Join(node, "standup", name)
				}
				join("paris", "ann")
				join("paris", "abe")
				meet(all)
				time.Sleep(5 * time.Second)
				for _, node := range []string{"node-lyon", "node-brest"} {
					c.Net.Cut("node-paris", node)
				}
				time.Sleep(3 * time.Minute)
				if _, err := c.Nodes["lyon"].Node.Admin().RoomShow(t.Context(), &adminpb.RoomShowRequest{Room: "standup"}); err == nil {
					t.Error("the others did not close the room")
				}
				if reopened {
					join("lyon", "bob")
				}
				for _, node := range []string{"node-lyon", "node-brest"} {
					c.Net.Heal("node-paris", node)
				}
				time.Sleep(time.Minute)
				stay(all)
				meet(all)
				hear(all, "ann")
				oneRoom(c, "standup")
			})
		})
	}
}
