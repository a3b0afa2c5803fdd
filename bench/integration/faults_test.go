package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// When the Raft leader fails, no packets are lost between participants on other nodes.
func TestLeaderFailureLosesNoPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 21, 20*time.Millisecond, "paris", "lyon", "brest")
		leader, names := c.Leader()
		clients := make(map[string]*Client)
		sids := make(map[string]string)
		for _, name := range names {
			clients[name] = c.Join(name, "standup", "in-"+name)
			a := clients[name].PublishAudio(20)
			sids[name] = a.Info.Sid
		}
		a, b := names[0], names[1]
		for from, to := range map[string]string{a: b, b: a} {
			clients[to].WaitPackets(sids[from], 50)
		}
		c.Kill(leader)
		before := map[string]uint64{a: clients[a].Track(sids[b]).Packets.Load(), b: clients[b].Track(sids[a]).Packets.Load()}
		time.Sleep(10 * time.Second)
		for to, from := range map[string]string{a: b, b: a} {
			r := clients[to].Track(sids[from])
			if got := r.Packets.Load() - before[to]; got < 495 || r.Gaps.Load() > 0 {
				t.Errorf("%s heard %d of 500 packets, %d gaps", to, got, r.Gaps.Load())
			}
		}
		// The other two nodes elect a leader and open a new room.
		c.Join(a, "another", "ann")
	})
}

// A node that shuts down asks its clients to reconnect. The other participants see them leave.
func TestShutdownAsksClientsToReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 23, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		bob.Wait("ann", func() bool { return len(bob.Participants()) == 1 })
		c.Stop(c.Nodes["paris"])
		ann.Ends("SERVER_SHUTDOWN RECONNECT")
		bob.Wait("ann's departure", func() bool { return len(bob.Participants()) == 0 })
		// ann rejoins through another node and sees bob.
		again := c.Join("brest", "standup", "ann")
		again.Wait("bob", func() bool { return len(again.Participants()) == 1 })
	})
}

// A media node hangs or becomes unreachable. A client whose signalling is proxied by another node is notified within
// about 1.5 s and resumes its session on a healthy node.
func TestUnresponsiveMediaNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 24, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.Join("lyon", "standup", "ann", "paris")
		bob := c.Join("brest", "standup", "bob")
		voice := ann.PublishAudio(20)
		bob.WaitPackets(voice.Info.Sid, 10)
		startedAt := time.Now()
		c.Kill("paris")
		if took := c.waitFor(5*time.Second, "the end of ann's socket", func() bool { return ann.Err() != nil }); took > 1550*time.Millisecond {
			t.Errorf("ann was notified after %v", took)
		}
		ann.Resume()
		if took := time.Since(startedAt); took > 3*time.Second {
			t.Errorf("ann is back after %v", took)
		}
		bob.WaitPackets(voice.Info.Sid, 10)
	})
}

// When a node is killed, no roster entry remains from which to recover metadata that is too large for a token. A resume
// must not block waiting for such an entry.
func TestLongMetadataDoesNotDelayResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 25, 20*time.Millisecond, "paris", "lyon", "brest")
		claims := defaultClaims("ann", "standup")
		claims.Metadata = strings.Repeat("x", 20_000)
		ann := c.join("lyon", "lyon", "?region=paris", client.Options{Token: c.Token(claims)})
		bob := c.Join("lyon", "standup", "bob")
		bob.Wait("ann", func() bool { return len(bob.Participants()) == 1 })
		c.Kill("paris")
		c.waitFor(5*time.Second, "the end of ann's socket", func() bool { return ann.Err() != nil })
		startedAt := time.Now()
		if ann.Resume(); time.Since(startedAt) > 900*time.Millisecond {
			t.Errorf("ann is back after %v", time.Since(startedAt))
		}
	})
}

// A reverse proxy has closed its connections to a hung node. The first client that resumes through another node does
// not have to wait for the link timeout or for an election. Its resume also makes that node close the WebSockets that
// it was proxying to the hung node.
func TestResumeDetectsUnresponsiveNode(t *testing.T) {
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 26, 5*time.Millisecond, "paris", "lyon", "brest")
				silent, others := c.Leader()
				if role == "follower" {
					silent, others[0] = others[0], silent
				}
				entry := others[1]
				ann, amy := c.joinMigratable(silent, "ann"), c.Join(entry, "standup", "amy", silent)
				voice := c.Join(others[0], "standup", "bob").PublishAudio(20)
				ann.WaitPackets(voice.Info.Sid, 10)
				time.Sleep(2 * time.Second) // wait for a refreshed token that identifies the session
				c.Kill(silent)
				startedAt := time.Now()
				time.Sleep(550 * time.Millisecond) // minimum detection time of deploy/proxy/haproxy.cfg
				c.resumeVia(entry, ann).WaitPackets(voice.Info.Sid, 1)
				if took := time.Since(startedAt); took > 1100*time.Millisecond || amy.Err() == nil {
					t.Errorf("ann hears again after %v; the end of amy's socket: %v", took, amy.Err())
				}
			})
		})
	}
}

// A node that has never served the room resumes a session from a killed node, including metadata that is too large for
// a token.
func TestLongMetadataSurvivesFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 27, 20*time.Millisecond, "paris", "lyon", "brest")
		claims := defaultClaims("ann", "standup")
		claims.Metadata = strings.Repeat("x", 20_000)
		ann := c.join("paris", "paris", "", client.Options{Token: c.Token(claims), SDK: livekit.ClientInfo_JS})
		c.Join("brest", "standup", "bob")
		time.Sleep(2 * time.Second) // wait for a refreshed token that identifies the session
		c.Crash("paris")
		time.Sleep(300 * time.Millisecond)
		c.resumeVia("lyon", ann)
		eve := c.Join("lyon", "standup", "eve")
		eve.Wait("ann", func() bool { return eve.Participants()["ann"] != nil })
		if got := len(eve.Participants()["ann"].Metadata); got != len(claims.Metadata) {
			t.Errorf("ann has %d bytes of metadata", got)
		}
	})
}
