package integration

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// The clients of a draining node migrate to other nodes and keep their sessions. New clients are not placed on the
// draining node.
func TestDrain(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(63, 20*time.Millisecond, "paris", "lyon", "brest")
		first := newParticipantObserver("a")
		bob := c.JoinWith("lyon", "standup", "bob", client.Options{OnSignal: first.onSignal})
		const numClients = 8
		var sids []string
		moved := make(chan *Client, numClients)
		for i := range numClients {
			who := c.joinMigratable("paris", string(rune('a'+i)))
			sids = append(sids, who.Join().Participant.Sid)
			go func() {
				who.Ends("MIGRATION RESUME")
				moved <- c.resumeVia("paris", who)
				who.Drop()
			}()
		}
		time.Sleep(2 * time.Second) // wait for refreshed tokens that identify the sessions
		paris := c.Nodes["paris"].Node
		startedAt := time.Now()
		paris.Drain(t.Context())
		if d := time.Since(startedAt); d > 15*time.Second {
			t.Errorf("drained after %v", d)
		}
		if status, _ := c.get("paris", "/readyz"); status != http.StatusServiceUnavailable {
			t.Errorf("a draining node answers load balancers with %d", status)
		}
		for range numClients {
			<-moved
		}
		late := c.Join("paris", "standup", "late")
		if at := livekit.NodeOf(late.Join().Participant); at == "paris" {
			t.Error("a new client is on the draining node")
		}
		time.Sleep(5 * time.Second) // the new nodes announce the clients once they are connected
		if first.mu.Lock(); first.ended > 0 {
			t.Errorf("bob was told %d times that a left", first.ended)
		}
		first.mu.Unlock()
		known := bob.Participants()
		for i, sid := range sids {
			p := known[string(rune('a'+i))]
			if p == nil || p.Sid != sid || livekit.NodeOf(p) == "paris" {
				t.Errorf("bob knows %v, want session %s on another node than paris", p, sid)
			}
		}
		check(t, paris.Undrain(t.Context()))
		if status, _ := c.get("paris", "/readyz"); status != http.StatusOK {
			t.Errorf("after the drain the node answers load balancers with %d", status)
		}
		time.Sleep(time.Second) // let gossip propagate the new state
		if at := func() string {
			back := c.Join("paris", "another", "back")
			return livekit.NodeOf(back.Join().Participant)
		}(); at != "paris" {
			t.Errorf("after the drain a client of paris is on %s", at)
		}
	})
}

// When the only node of a cluster is drained, it keeps its clients until it stops.
func TestDrainSingleNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 64, 20*time.Millisecond, "paris")
		ann := c.Join("paris", "standup", "ann")
		startedAt := time.Now()
		c.Nodes["paris"].Node.Drain(t.Context())
		if d := time.Since(startedAt); d > 3*time.Second {
			t.Errorf("drained after %v", d)
		}
		ann.Stays()
	})
}

// If clients are slow to migrate, as they are on busy machines, a draining node migrates them one at a time, starting
// with publishers that have subscribers.
func TestDrainPacesMigrations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 65, 20*time.Millisecond, "paris", "lyon")
		asked := make(chan string, 11)
		for i := range cap(asked) {
			name := string(rune('a' + i))
			who := c.joinMigratable("paris", name)
			defer who.Drop()
			if i == cap(asked)-1 {
				who.PublishAudio(20)
			}
			go func() {
				<-who.Left()
				asked <- name
			}()
		}
		time.Sleep(2 * time.Second)
		draining, stop := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			c.Nodes["paris"].Node.Drain(draining)
		}()
		for _, at := range []struct {
			wait time.Duration
			want int
		}{{2400 * time.Millisecond, 1}, {2 * time.Second, 2}, {2 * time.Second, 3}} {
			time.Sleep(at.wait)
			if got := len(asked); got != at.want {
				t.Errorf("%d clients were asked, want %d", got, at.want)
			}
		}
		if first := <-asked; first != "k" {
			t.Errorf("%s was the first, and not the publisher", first)
		}
		stop()
		<-ended
	})
}

// A client that migrates off a draining node stays in its own region, even if it reconnects through a node in another
// region.
func TestDrainKeepsTheRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 66, 5*time.Millisecond, "paris/1", "paris/2", "lyon")
		bob, ann := c.Join("lyon", "standup", "bob"), c.joinMigratable("paris-1", "ann")
		from := livekit.NodeOf(ann.Join().Participant)
		time.Sleep(2 * time.Second) // wait for a refreshed token that identifies the session
		go func() {
			ann.Ends("MIGRATION RESUME")
			c.resumeVia("lyon", ann)
			ann.Drop()
		}()
		c.Nodes[from].Node.Drain(t.Context())
		time.Sleep(5 * time.Second)
		if at := livekit.NodeOf(bob.Participants()["ann"]); at == from || c.Nodes[at].Region != "paris" {
			t.Errorf("ann has moved from %s to %s", from, at)
		}
	})
}
