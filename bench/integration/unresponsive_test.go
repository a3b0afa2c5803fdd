package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
)

// The entry node closes a proxied socket soon after the media node disappears, and other nodes report the loss to the
// built-in page.
func TestSilentLossIsDetectedEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 31, 5*time.Millisecond, "paris", "lyon", "brest")
		ann := c.Join("lyon", "standup", "ann", "paris")
		time.Sleep(2 * time.Second)
		c.Kill("paris")
		c.waitFor(500*time.Millisecond, "the end of ann's socket", func() bool { return ann.Err() != nil })
		time.Sleep(200 * time.Millisecond)
		if _, body := c.get("brest", "/unresponsive.json"); strings.TrimSpace(body) != `["paris"]` {
			t.Errorf("brest reports %s", body)
		}
	})
}

// A node that responds again before its client resumes keeps the session.
func TestEarlyDetectionIsRevoked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 32, 5*time.Millisecond, "paris", "lyon", "brest")
		ann := c.Join("lyon", "standup", "ann", "paris")
		time.Sleep(2 * time.Second)
		c.Net.Isolate("node-paris")
		c.waitFor(500*time.Millisecond, "the end of ann's socket", func() bool { return ann.Err() != nil })
		c.Net.Rejoin("node-paris")
		time.Sleep(100 * time.Millisecond)
		ann.Resume()
		for _, n := range c.Show("lyon", "standup").Nodes {
			if (n.Node == "paris") != (len(n.Participants) == 1) {
				t.Errorf("%s serves %d participants", n.Node, len(n.Participants))
			}
		}
	})
}

// The leader disappears while a resume waits for its placement decision.
func TestLeaderLostDuringResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 34, 5*time.Millisecond, "paris", "lyon", "brest")
		leader, others := c.Leader()
		ann := c.joinMigratable(others[0], "ann")
		time.Sleep(2 * time.Second)
		c.Crash(others[0])
		time.Sleep(300 * time.Millisecond)
		c.Kill(leader)
		startedAt := time.Now()
		if c.resumeVia(others[1], ann); time.Since(startedAt) > 1500*time.Millisecond {
			t.Errorf("ann is back after %v", time.Since(startedAt))
		}
	})
}

func TestNoFalseFailover(t *testing.T) {
	for name, disturb := range map[string]func(*Cluster){
		"bursty loss": func(c *Cluster) { // the profile "bad" of bench/load/wan
			c.Net.Path("paris", "lyon", sim.Path{Delay: 50 * time.Millisecond, Jitter: 10 * time.Millisecond, Loss: .05, Burst: 5})
			time.Sleep(30 * time.Second)
		},
		"pauses that get longer": func(c *Cluster) {
			for _, pause := range []time.Duration{300 * time.Millisecond, 600 * time.Millisecond, 900 * time.Millisecond} {
				c.Net.Isolate("node-paris")
				time.Sleep(pause)
				c.Net.Rejoin("node-paris")
				time.Sleep(3 * time.Second)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 33, 5*time.Millisecond, "paris", "lyon")
				ann := c.Join("lyon", "standup", "ann", "paris")
				disturb(c)
				check(t, ann.Err())
			})
		})
	}
}
