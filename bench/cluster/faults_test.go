package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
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
		time.Sleep(10 * time.Second)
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

// A proxy has closed the connections of a node that stands still. The first resume through another node waits neither
// until the link is given up nor for an election, and it ends the wait of those whose signalling passes there.
func TestResumeFindsASilentNode(t *testing.T) {
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 26, 5*time.Millisecond, "paris", "lyon", "brest")
				silent, others := c.Leader()
				if role == "follower" {
					silent, others[0] = others[0], silent
				}
				entry := others[1]
				ann, amy := c.mover(silent, "ann"), c.Join(entry, "standup", "amy", silent)
				voice := c.Join(others[0], "standup", "bob").PublishAudio(20)
				ann.WaitPackets(voice.Info.Sid, 10)
				time.Sleep(2 * time.Second) // her newest token names her
				c.Kill(silent)
				began := time.Now()
				time.Sleep(550 * time.Millisecond) // the least that deploy/proxy/haproxy.cfg takes
				c.goOn(entry, ann).WaitPackets(voice.Info.Sid, 1)
				if took := time.Since(began); took > 1100*time.Millisecond || amy.Err() == nil {
					t.Errorf("ann hears again after %v; the end of amy's socket: %v", took, amy.Err())
				}
			})
		})
	}
}

// A node that has never served the room continues the session of a killed one, with metadata that is too long for a token.
func TestLongMetadataSurvivesItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 27, 20*time.Millisecond, "paris", "lyon", "brest")
		claims := claimsOf("ann", "standup")
		claims.Metadata = strings.Repeat("x", 20_000)
		ann := c.join("paris", "paris", "", client.Options{Token: c.Token(claims), SDK: livekit.ClientInfo_JS})
		c.Join("brest", "standup", "bob")
		time.Sleep(2 * time.Second) // her newest token names her
		c.Crash("paris")
		time.Sleep(300 * time.Millisecond)
		c.goOn("lyon", ann)
		eve := c.Join("lyon", "standup", "eve")
		eve.Wait("ann", func() bool { return eve.Participants()["ann"] != nil })
		if got := len(eve.Participants()["ann"].Metadata); got != len(claims.Metadata) {
			t.Errorf("ann has %d bytes of metadata", got)
		}
	})
}
