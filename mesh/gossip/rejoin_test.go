package gossip

import (
	"testing"
	"time"
)

// A node without seeds finds the cluster through the addresses that it knew before it restarted.
func TestRememberedNodesReplaceSeeds(t *testing.T) {
	bubble(t, time.Millisecond, func(t *testing.T, c *cluster) {
		c.start(3)
		c.until("three members", time.Minute, func() bool { return c.sees(0, 0, 1, 2) })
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
