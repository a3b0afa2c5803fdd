package cluster

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// Clients of a draining node continue on others with their sessions, and new ones are not placed there.
func TestDrain(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(63, 20*time.Millisecond, "paris", "lyon", "brest")
		first := watching("a")
		bob := c.JoinWith("lyon", "standup", "bob", client.Options{OnSignal: first.see})
		const people = 8
		var sids []string
		moved := make(chan *Client, people)
		for i := range people {
			who := c.mover("paris", string(rune('a'+i)))
			sids = append(sids, who.Join().Participant.Sid)
			go func() {
				who.Ends("MIGRATION RESUME")
				moved <- c.goOn("paris", who)
				who.Drop()
			}()
		}
		time.Sleep(2 * time.Second) // their newest tokens name them
		paris := c.Nodes["paris"].Node
		began := time.Now()
		paris.Drain(t.Context())
		if d := time.Since(began); d > 15*time.Second {
			t.Errorf("drained after %v", d)
		}
		if status, _ := c.get("paris", "/readyz"); status != http.StatusServiceUnavailable {
			t.Errorf("a draining node answers load balancers with %d", status)
		}
		for range people {
			<-moved
		}
		late := c.Join("paris", "standup", "late")
		if at := livekit.NodeOf(late.Join().Participant); at == "paris" {
			t.Error("a new client is on the draining node")
		}
		time.Sleep(5 * time.Second) // the other nodes report them when their connections are up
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
		time.Sleep(time.Second) // gossip spreads it
		if at := func() string {
			back := c.Join("paris", "another", "back")
			return livekit.NodeOf(back.Join().Participant)
		}(); at != "paris" {
			t.Errorf("after the drain a client of paris is on %s", at)
		}
	})
}

// A node that is alone keeps its clients until it stops.
func TestDrainWithoutOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 64, 20*time.Millisecond, "paris")
		ann := c.Join("paris", "standup", "ann")
		began := time.Now()
		c.Nodes["paris"].Node.Drain(t.Context())
		if d := time.Since(began); d > 3*time.Second {
			t.Errorf("drained after %v", d)
		}
		ann.Stays()
	})
}

// While clients are slow to move, as on busy machines, a draining node sends away one after the other, those first whom
// the others watch.
func TestDrainWaitsForThoseWhoMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 65, 20*time.Millisecond, "paris", "lyon")
		asked := make(chan string, 11)
		for i := range cap(asked) {
			name := string(rune('a' + i))
			who := c.mover("paris", name)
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
		}{{1100 * time.Millisecond, 1}, {800 * time.Millisecond, 2}, {800 * time.Millisecond, 3}} {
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

// Who comes back from a draining node through one of another region stays in their own region.
func TestDrainKeepsTheRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 66, 5*time.Millisecond, "paris/1", "paris/2", "lyon")
		bob, ann := c.Join("lyon", "standup", "bob"), c.mover("paris-1", "ann")
		from := livekit.NodeOf(ann.Join().Participant)
		time.Sleep(2 * time.Second) // her newest token names her
		go func() {
			ann.Ends("MIGRATION RESUME")
			c.goOn("lyon", ann)
			ann.Drop()
		}()
		c.Nodes[from].Node.Drain(t.Context())
		time.Sleep(5 * time.Second)
		if at := livekit.NodeOf(bob.Participants()["ann"]); at == from || c.Nodes[at].Region != "paris" {
			t.Errorf("ann has moved from %s to %s", from, at)
		}
	})
}
