package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
)

// If the node of the Raft leader fails, participants on other nodes lose no packet of each other.
func TestLeaderLostCostsNoPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 21, 20*time.Millisecond, "paris", "lyon", "brest")
		leader, names := c.Leader()
		people := make(map[string]*Client)
		sids := make(map[string]string)
		for _, name := range names {
			people[name] = c.Join(name, "standup", "in-"+name)
			a := people[name].PublishAudio(20)
			sids[name] = a.Info.Sid
		}
		a, b := names[0], names[1]
		for from, to := range map[string]string{a: b, b: a} {
			people[to].WaitPackets(sids[from], 50)
		}
		c.Kill(leader)
		before := map[string]uint64{a: people[a].Track(sids[b]).Packets.Load(), b: people[b].Track(sids[a]).Packets.Load()}
		pass(10 * time.Second)
		for to, from := range map[string]string{a: b, b: a} {
			r := people[to].Track(sids[from])
			if got := r.Packets.Load() - before[to]; got < 495 || r.Gaps.Load() > 0 {
				t.Errorf("%s heard %d of 500 packets, %d gaps", to, got, r.Gaps.Load())
			}
		}
		// The other two nodes elect a leader and open a new room.
		c.Join(a, "another", "ann")
	})
}

// A client that disappears without a message is removed after a timeout.
func TestVanishedClientIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 22, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		bob.Wait("ann", func() bool { return len(bob.Participants()) == 1 })
		check(t, ann.Drop())
		bob.Wait("ann's end", func() bool { return len(bob.Participants()) == 0 })
	})
}

// A node that shuts down tells its clients to join again. Others learn that they have left.
func TestStoppedNodeSendsItsPeopleElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 23, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		bob.Wait("ann", func() bool { return len(bob.Participants()) == 1 })
		c.Stop(c.Nodes["paris"])
		ann.Ends("SERVER_SHUTDOWN RECONNECT")
		bob.Wait("ann's departure", func() bool { return len(bob.Participants()) == 0 })
		// She joins again through another node and meets bob.
		again := c.Join("brest", "standup", "ann")
		again.Wait("bob", func() bool { return len(again.Participants()) == 1 })
	})
}

// A media node stands still, or has vanished. A client whose signalling passes through another node is told within
// about 1.5 s, and continues its session on a node that answers.
func TestSilentMediaNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 24, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.Join("lyon", "standup", "ann", "paris")
		bob := c.Join("brest", "standup", "bob")
		voice := ann.PublishAudio(20)
		bob.WaitPackets(voice.Info.Sid, 10)
		began := time.Now()
		c.Kill("paris")
		if took := c.within(5*time.Second, "the end of ann's socket", func() bool { return ann.Err() != nil }); took > 1550*time.Millisecond {
			t.Errorf("ann heard it after %v", took)
		}
		ann.Resume()
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("ann is back after %v", took)
		}
		bob.WaitPackets(voice.Info.Sid, 10)
	})
}

// A node that is killed leaves no entry with metadata that is too long for a token. A resume does not wait for one.
func TestLongMetadataDelaysNoResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 25, 20*time.Millisecond, "paris", "lyon", "brest")
		claims := claimsOf("ann", "standup")
		claims.Metadata = strings.Repeat("x", 20_000)
		ann := c.join("lyon", "lyon", "?region=paris", client.Options{Token: c.Token(claims)})
		bob := c.Join("lyon", "standup", "bob")
		bob.Wait("ann", func() bool { return len(bob.Participants()) == 1 })
		c.Kill("paris")
		c.within(5*time.Second, "the end of ann's socket", func() bool { return ann.Err() != nil })
		began := time.Now()
		if ann.Resume(); time.Since(began) > 900*time.Millisecond {
			t.Errorf("ann is back after %v", time.Since(began))
		}
	})
}
