package integration

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

// waitQuorumLoss waits long enough for every node to notice that there is no leader.
func waitQuorumLoss() { time.Sleep(15 * time.Second) }

// waitAllVisible waits until every client sees all the others.
func waitAllVisible(clients map[string]*Client) {
	for _, c := range clients {
		c.Wait("the others", func() bool { return len(c.Participants()) == len(clients)-1 })
	}
}

// checkConnected checks that all clients are still connected.
func checkConnected(clients map[string]*Client) {
	for _, c := range clients {
		c.Stays()
	}
}

// checkAllHear publishes audio from speaker and checks that all other clients receive it.
func checkAllHear(clients map[string]*Client, speaker string) {
	a := clients[speaker].PublishAudio(20)
	defer a.Stop() // minutes of audio would cost more CPU time than the rest of a test
	for name, c := range clients {
		if name != speaker {
			c.WaitPackets(a.Info.Sid, 50)
		}
	}
}

// checkProvisional checks that a node has opened a room without committing it to Raft.
func checkProvisional(c *Cluster, node, room string) {
	c.t.Helper()
	if r := c.Show(node, room).GetRoom(); r.GetEpoch() != 0 || !r.GetUnrecorded() {
		c.t.Errorf("%s already has %v", node, r)
	}
}

// checkSingleRoom checks that all nodes have the same instance of a room and that it is committed to Raft.
func checkSingleRoom(c *Cluster, room string) {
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

// Three nodes are partitioned from each other, and two of them open the same new room. When the partition heals, the
// rooms merge without disconnecting anyone.
func TestRoomsOpenedWithoutQuorumMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 31, 20*time.Millisecond, "paris", "lyon", "brest")
		pairs := [][2]string{{"node-paris", "node-lyon"}, {"node-paris", "node-brest"}, {"node-lyon", "node-brest"}}
		for _, p := range pairs {
			c.Net.Cut(p[0], p[1])
		}
		waitQuorumLoss()
		all := make(map[string]*Client)
		for node, names := range map[string][]string{"paris": {"ann", "abe"}, "lyon": {"bob", "ben"}} {
			here := make(map[string]*Client)
			for _, name := range names {
				startedAt := time.Now()
				here[name] = c.Join(node, "standup", name)
				all[name] = here[name]
				if d := time.Since(startedAt); d > 4*time.Second {
					t.Errorf("%s joined after %v", name, d)
				}
			}
			waitAllVisible(here)
			checkAllHear(here, names[0])
			checkProvisional(c, node, "standup")
		}
		for _, p := range pairs {
			c.Net.Heal(p[0], p[1])
		}
		waitAllVisible(all)
		checkAllHear(all, "abe")
		time.Sleep(time.Minute)
		checkConnected(all)
		waitAllVisible(all)
		checkSingleRoom(c, "standup")
	})
}

// Two of five nodes are left without a quorum. Participants who open the same new room on both nodes see each other
// immediately.
func TestParticipantsMeetWithoutQuorum(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 32, 20*time.Millisecond, "paris", "lyon", "brest", "lille", "nice")
		away := []string{"node-brest", "node-lille", "node-nice"}
		for _, node := range away {
			c.Net.Isolate(node)
		}
		waitQuorumLoss()
		startedAt := time.Now() // the nodes find each other while the clients are still connecting
		all := map[string]*Client{"ann": c.Join("paris", "standup", "ann"), "bob": c.Join("lyon", "standup", "bob")}
		waitAllVisible(all)
		if d := time.Since(startedAt); d > 1500*time.Millisecond {
			t.Errorf("met after %v", d)
		}
		checkAllHear(all, "ann")
		checkProvisional(c, "lyon", "standup")
		for _, node := range away {
			c.Net.Rejoin(node)
		}
		time.Sleep(time.Minute)
		checkConnected(all)
		waitAllVisible(all)
		checkSingleRoom(c, "standup")
	})
}

// With "without_quorum: refuse", joining a new room is rejected within 2 s.
func TestNewRoomIsRefusedWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 33, 20*time.Millisecond, func(c *config.Config) { c.WithoutQuorum = config.Refuse }, "paris", "lyon", "brest")
		c.Net.Isolate("node-lyon")
		c.Net.Isolate("node-brest")
		waitQuorumLoss()
		startedAt := time.Now()
		_, err := c.Connect("paris", client.Options{Token: c.Token(defaultClaims("ann", "standup"))}, "")
		if err == nil || !strings.Contains(err.Error(), "HTTP 503") {
			t.Errorf("%v, want a refusal", err)
		}
		if d := time.Since(startedAt); d > 2200*time.Millisecond {
			t.Errorf("refused after %v", d)
		}
	})
}

// A region that has lost only its link to the leader's region can still open rooms, and participants from the third
// region can join them.
func TestRegionCutOffFromLeaderOpensRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 34, 20*time.Millisecond, "paris", "lyon", "brest")
		leader, others := c.Leader()
		cut, third := others[0], others[1]
		c.Net.Cut("node-"+cut, "node-"+leader)
		time.Sleep(10 * time.Second)
		startedAt := time.Now()
		all := map[string]*Client{"ann": c.Join(cut, "standup", "ann")}
		if d := time.Since(startedAt); d > 2*time.Second {
			t.Errorf("opened after %v", d)
		}
		if r := c.Show(third, "standup").GetRoom(); r.GetEpoch() == 0 {
			t.Errorf("not recorded: %v", r)
		}
		all["bob"] = c.Join(third, "standup", "bob")
		waitAllVisible(all)
		checkAllHear(all, "ann")
		c.Net.Heal("node-"+cut, "node-"+leader)
		time.Sleep(time.Minute)
		checkConnected(all)
		checkSingleRoom(c, "standup")
	})
}

// A region with an active meeting is partitioned for so long that the other nodes close the meeting's room and may open
// a new one with the same name. When the partition heals, all participants end up in one room, and nobody is
// disconnected.
func TestMeetingSurvivesLongPartition(t *testing.T) {
	fasttest.OnlyIfFull(t)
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
				waitAllVisible(all)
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
				checkConnected(all)
				waitAllVisible(all)
				checkAllHear(all, "ann")
				checkSingleRoom(c, "standup")
			})
		})
	}
}
