package integration

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/config"
	"maille/proto/livekit"
)

// startWithRoomLimit starts a cluster whose rooms have the given participant limit.
func startWithRoomLimit(t *testing.T, seed uint64, maxParticipants uint32, names ...string) *Cluster {
	t.Helper()
	return StartWith(t, seed, 20*time.Millisecond, func(c *config.Config) { c.Room.MaxParticipants = maxParticipants }, names...)
}

// tryJoin joins a client and returns the time until the first signalling response, and any error.
func (c *Cluster) tryJoin(entry, room, identity string) (cl *Client, answered time.Duration, err error) {
	c.t.Helper()
	startedAt := time.Now()
	cl, err = c.Connect(entry, client.Options{
		Token: c.Token(defaultClaims(identity, room)),
		OnSignal: func(*livekit.SignalResponse) {
			if answered == 0 {
				answered = time.Since(startedAt)
			}
		},
	}, "")
	return cl, answered, err
}

// A full room also rejects a participant who joins through a node that does not serve the room yet.
func TestRoomLimitAppliesOnEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithRoomLimit(t, 401, 2, "paris", "lyon", "brest")
		for _, node := range []string{"paris", "lyon"} {
			c.Join(node, "standup", "in-"+node)
		}
		if _, _, err := c.tryJoin("brest", "standup", "late"); err == nil {
			t.Error("the third is in a room for two")
		}
		// An existing participant can rejoin, even through a node that does not serve the room.
		again, _, err := c.tryJoin("brest", "standup", "in-lyon")
		check(t, err)
		if others := again.Join().OtherParticipants; len(others) != 1 || others[0].Identity != "in-paris" {
			t.Errorf("the join response lists %v", others)
		}
	})
}

// Two participants race for the last slot on two different nodes. Exactly one of them remains in the room.
func TestRaceForLastSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithRoomLimit(t, 402, 2, "paris", "lyon", "brest")
		ann := c.Join("paris", "standup", "ann")
		var stayed atomic.Int32
		var wg sync.WaitGroup
		for _, node := range []string{"lyon", "brest"} {
			wg.Go(func() {
				cl, _, err := c.tryJoin(node, "standup", "in-"+node)
				if err != nil {
					return
				}
				select {
				case <-cl.Left():
				case <-time.After(5 * time.Second):
					stayed.Add(1)
				}
			})
		}
		wg.Wait()
		if n := stayed.Load(); n != 1 {
			t.Errorf("%d took the last place", n)
		}
		ann.Stays()
	})
}

// A node that opens a room fetches the participant list from the other nodes. This takes one round trip, or less than a
// second if one of them does not respond.
func TestFirstJoinLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithRoomLimit(t, 403, 0, "paris", "lyon", "brest")
		_, others := c.Leader()
		home, late := others[0], others[1]
		join := func(entry, room, identity string) time.Duration {
			_, answered, err := c.tryJoin(entry, room, identity)
			if err != nil {
				t.Fatalf("%s joins %s through %s: %v", identity, room, entry, err)
			}
			return answered
		}
		for _, room := range []string{"standup", "retro"} {
			join(home, room, "ann")
		}
		first, second := join(late, "standup", "bob"), join(late, "standup", "ben")
		c.Net.Cut("node-"+home, "node-"+late)
		cut, after := join(late, "retro", "bob"), join(late, "retro", "ben")
		t.Logf("answers after %v and %v; with a node out of reach %v and %v", first, second, cut, after)
		// The first join on a node also waits until the node has applied the leader's placement decision. If no other
		// log entry follows, Raft takes up to 100 ms to announce the commit.
		if first > 300*time.Millisecond || second > 10*time.Millisecond || cut > 1350*time.Millisecond || after > 10*time.Millisecond {
			t.Errorf("answers after %v and %v; with a node out of reach %v and %v", first, second, cut, after)
		}
	})
}

// Without a quorum, each node opens a new room locally, but still checks the other nodes' participants against the
// limit.
func TestRoomLimitWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithRoomLimit(t, 404, 1, "paris", "lyon", "brest", "lille", "nice")
		for _, node := range []string{"node-brest", "node-lille", "node-nice"} {
			c.Net.Isolate(node)
		}
		waitQuorumLoss()
		c.Join("paris", "standup", "ann")
		if _, _, err := c.tryJoin("lyon", "standup", "bob"); err == nil {
			t.Error("the second is in a room for one")
		}
	})
}
