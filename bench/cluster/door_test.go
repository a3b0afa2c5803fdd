package cluster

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

// limited starts nodes whose rooms are for so many people.
func limited(t *testing.T, seed uint64, people uint32, names ...string) *Cluster {
	t.Helper()
	return StartWith(t, seed, 20*time.Millisecond, func(c *config.Config) { c.Room.MaxParticipants = people }, names...)
}

// try joins a client, and returns its error and how long the answer took.
func (c *Cluster) try(entry, room, identity string) (cl *Client, answered time.Duration, err error) {
	c.t.Helper()
	began := time.Now()
	cl, err = c.Connect(entry, client.Options{
		Token: c.Token(claimsOf(identity, room)),
		OnSignal: func(*livekit.SignalResponse) {
			if answered == 0 {
				answered = time.Since(began)
			}
		},
	}, "")
	return cl, answered, err
}

// A room for two is full on a node that opens it for the third.
func TestFullOnEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := limited(t, 401, 2, "paris", "lyon", "brest")
		for _, node := range []string{"paris", "lyon"} {
			c.Join(node, "standup", "in-"+node)
		}
		if _, _, err := c.try("brest", "standup", "late"); err == nil {
			t.Error("the third is in a room for two")
		}
		// Whoever is there can join again, also through a node without the room.
		again, _, err := c.try("brest", "standup", "in-lyon")
		check(t, err)
		if others := again.Join().OtherParticipants; len(others) != 1 || others[0].Identity != "in-paris" {
			t.Errorf("whoever joins there is told of %v", others)
		}
	})
}

// Two people take the last place on two nodes at the same moment. One of them stays.
func TestLastPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := limited(t, 402, 2, "paris", "lyon", "brest")
		ann := c.Join("paris", "standup", "ann")
		var stayed atomic.Int32
		var wg sync.WaitGroup
		for _, node := range []string{"lyon", "brest"} {
			wg.Go(func() {
				cl, _, err := c.try(node, "standup", "in-"+node)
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

// A node that opens a room asks the others who is there. That takes one round trip, and less than a second if one of
// them does not answer.
func TestFirstJoinOnANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := limited(t, 403, 0, "paris", "lyon", "brest")
		_, others := c.Leader()
		home, late := others[0], others[1]
		join := func(entry, room, identity string) time.Duration {
			_, answered, err := c.try(entry, room, identity)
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
		// A first join on a node also waits until that has applied the leader's decision. Raft announces it up to
		// 100 ms later if no other entry follows.
		if first > 300*time.Millisecond || second > 10*time.Millisecond || cut > 1350*time.Millisecond || after > 10*time.Millisecond {
			t.Errorf("answers after %v and %v; with a node out of reach %v and %v", first, second, cut, after)
		}
	})
}

// Without a quorum each node opens a new room itself. It still asks who is there.
func TestFullWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := limited(t, 404, 1, "paris", "lyon", "brest", "lille", "nice")
		for _, node := range []string{"node-brest", "node-lille", "node-nice"} {
			c.Net.Isolate(node)
		}
		withoutQuorum()
		c.Join("paris", "standup", "ann")
		if _, _, err := c.try("lyon", "standup", "bob"); err == nil {
			t.Error("the second is in a room for one")
		}
	})
}
