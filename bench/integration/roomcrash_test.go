package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/proto/livekit"
)

// roomSid returns the SID of a room in a node's Raft state, or "".
func (c *Cluster) roomSid(node, name string) string {
	for _, r := range c.Status(node).Rooms {
		if r.Name == name {
			return r.Sid
		}
	}
	return ""
}

// reboot crashes a node and starts it again. Other nodes may be down, and their clients stay.
func (c *Cluster) reboot(name string, downtime time.Duration) {
	m := c.Nodes[name]
	c.Crash(name)
	c.Stop(m)
	time.Sleep(downtime)
	m.killed.Store(false)
	c.Net.Revive("node-" + name)
	c.Restart(m)
}

// wantClosing checks that a room closes between two times after start.
func (c *Cluster) wantClosing(node, room string, start time.Time, earliest, latest time.Duration) {
	c.t.Helper()
	for c.roomSid(node, room) != "" {
		if time.Since(start) > latest {
			c.t.Fatalf("room %s is still open after %v", room, latest)
		}
		time.Sleep(time.Second)
	}
	if took := time.Since(start); took < earliest {
		c.t.Errorf("room %s closed after %v, want at least %v", room, took, earliest)
	}
}

// A room that had a participant closes after its departure timeout, although no process that saw the participant is
// left. The visit is too short for the node's next report to the leader.
func TestEmptiedRoomClosesAfterItsNodeFails(t *testing.T) {
	const downtime = 4 * time.Second
	for _, tc := range []struct {
		name             string
		onLeader         bool
		fail             func(c *Cluster, node, leader string)
		earliest, latest time.Duration
	}{
		{"follower restarts", false, func(c *Cluster, node, _ string) {
			c.reboot(node, downtime)
		}, 20 * time.Second, 35 * time.Second},
		{"leader restarts", true, func(c *Cluster, node, _ string) {
			c.reboot(node, downtime)
		}, 20 * time.Second, 35 * time.Second},
		{"leader never returns", true, func(c *Cluster, node, _ string) {
			c.Kill(node)
		}, 30 * time.Second, time.Minute},
		{"follower never returns, and the leader changes", false, func(c *Cluster, node, leader string) {
			c.Kill(node)
			time.Sleep(downtime)
			c.reboot(leader, downtime)
		}, 30 * time.Second, 70 * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fasttest.SkipShortUnlessFull(t)
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 361, 20*time.Millisecond, "paris", "lyon", "brest")
				leader, others := c.Leader()
				node := others[0]
				if tc.onLeader {
					node = leader
				}
				c.createRoom(node, &livekit.CreateRoomRequest{Name: "standup"})
				check(t, c.Join(node, "standup", "ann").Close())
				left := time.Now()
				time.Sleep(100 * time.Millisecond)
				tc.fail(c, node, leader)
				c.wantClosing(others[1], "standup", left, tc.earliest, tc.latest)
			})
		})
	}
}

// The empty timeout counts from CreateRoom, and not from the restart.
func TestUnusedRoomClosesOnTimeAfterItsNodeRestarts(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 362, 20*time.Millisecond, "paris", "lyon", "brest")
		leader, others := c.Leader()
		c.createRoom(others[0], &livekit.CreateRoomRequest{Name: "standup", EmptyTimeout: 80})
		created := time.Now()
		time.Sleep(30 * time.Second)
		c.reboot(others[0], time.Second)
		c.wantClosing(leader, "standup", created, 79*time.Second, 85*time.Second)
	})
}

// The main room of a meeting waits for its groups, even if no node has it in memory.
func TestMainRoomAwaitsGroupsAfterItsNodeFails(t *testing.T) {
	for name, fail := range map[string]func(*Cluster){
		"restart":       func(c *Cluster) { c.reboot("paris", time.Second) },
		"never returns": func(c *Cluster) { c.Kill("paris") },
	} {
		t.Run(name, func(t *testing.T) {
			fasttest.SkipShortUnlessFull(t)
			synctest.Test(t, func(t *testing.T) {
				c, host, link := startWebinar(t, 363)
				main := host.Join().Room
				ann := c.visit("paris", "Ann", link).enters("guest")
				host.act("groups/open", groupsOf([]*visitor{ann}))
				bob := c.Join("lyon", ann.movesTo("1").Join().Room.Name, "bob")
				ann.reload()
				host.reload()
				fail(c)
				time.Sleep(time.Minute)
				if got := c.roomSid("lyon", main.Name); got != main.Sid {
					t.Fatalf("the main room is %q, want %s", got, main.Sid)
				}
				check(t, bob.Close())
				c.wantClosing("lyon", main.Name, time.Now(), 0, 30*time.Second)
			})
		})
	}
}
