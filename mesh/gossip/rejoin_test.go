package gossip

import (
	"context"
	"net/netip"
	"testing"
	"time"
)

// A node without seeds finds the cluster through the addresses that it knew before it restarted.
func TestRememberedNodesReplaceSeeds(t *testing.T) {
	bubble(t, time.Millisecond, func(t *testing.T, c *cluster) {
		c.start(3)
		// Start takes the view of whichever node answers first.
		c.until("three members", time.Minute, func() bool { return c.sees(0, 0, 1, 2) && c.sees(1, 0, 1, 2) && c.sees(2, 0, 1, 2) })
		cfg := c.config(3, c.host())
		cfg.Seeds, cfg.Remembered = nil, c.nodes[0].Addrs()
		g, err := Start(cfg)
		if err != nil {
			t.Fatal(err)
		}
		c.nodes = append(c.nodes, g)
		if !c.sees(3, 0, 1, 2, 3) {
			t.Errorf("after Start it sees %s", describe(g.Snapshot()))
		}
	})
}

// Seeds whose machines are off, and seed names that DNS does not answer for, each take seconds to fail.
func TestDeadSeedsDoNotDelayARejoin(t *testing.T) {
	bubble(t, 10*time.Millisecond, func(t *testing.T, c *cluster) {
		for i := range 2 {
			cfg := c.config(i, c.host())
			for dead := range 12 {
				cfg.Seeds = append(cfg.Seeds, ip(100+dead)+":7946", hostName(100+dead)+".example:7946")
			}
			cfg.Resolve = func(ctx context.Context, _ string) ([]netip.Addr, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			g, err := Start(cfg)
			if err != nil {
				t.Fatal(err)
			}
			c.nodes = append(c.nodes, g)
		}
		joined := func() bool { return c.sees(0, 0, 1) && c.sees(1, 0, 1) }
		c.until("the first join", time.Second, joined)
		for _, outage := range []time.Duration{25 * time.Second, 32 * time.Second, 99 * time.Second} {
			c.net.Cut(hostName(0), hostName(1))
			time.Sleep(outage)
			if !c.sees(0, 0) || !c.sees(1, 1) {
				t.Fatal("the nodes have not noticed the partition")
			}
			c.net.Heal(hostName(0), hostName(1))
			c.until("the rejoin", 5*time.Second, joined)
		}
	})
}
