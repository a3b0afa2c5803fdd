package integration

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	adminpb "maille/proto/admin"
)

// A node's status includes the participant counts of rooms that it does not serve, and the health that the other nodes
// report.
func TestStatusOfRoomsElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 65, 20*time.Millisecond, "paris", "lyon", "brest")
		for _, who := range []string{"ann", "bob"} {
			c.Join("paris", "standup", who)
		}
		time.Sleep(15 * time.Second) // wait for the disk check to run
		s := c.Status("lyon")
		if len(s.Rooms) != 1 || s.Rooms[0].Participants != 2 {
			t.Errorf("lyon knows rooms %v, want one with 2 participants", s.Rooms)
		}
		for _, n := range s.Nodes {
			if n.CertExpiresMs <= s.AtMs || n.DiskFree == 0 || n.DiskError != "" {
				t.Errorf("lyon knows %v", n)
			}
		}
		if s.RestartRisk != "" {
			t.Errorf("no node can be restarted: %s", s.RestartRisk)
		}
		if len(s.Links) != 2 || len(s.OtherLinks) != 4 || len(s.Problems) != 0 {
			t.Errorf("%d and %d links, want 2 and 4; problems: %v", len(s.Links), len(s.OtherLinks), s.Problems)
		}
		c.Kill("paris")
		s = c.Status("lyon")
		if len(s.Problems) == 0 || s.Problems[0].Node != "paris" || s.Problems[0].Text != "does not answer" {
			t.Errorf("immediately after paris has failed: %v", s.Problems)
		}
	})
}

// The smallest cluster that gets a summary. A missing node is still counted in its region.
func TestStatusSummary(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		var names []string
		for i := range 21 {
			names = append(names, fmt.Sprint("node", i))
		}
		c := Start(t, 66, time.Millisecond, names...)
		summary := func() *adminpb.StatusResponse {
			s, err := c.Nodes["node0"].Node.Admin().Status(t.Context(), &adminpb.StatusRequest{Summary: true})
			check(t, err)
			return s
		}
		c.Join("node1", "standup", "ann")
		if s := summary(); !s.Summary || len(s.OtherLinks) != 0 || len(s.Rooms) != 1 || s.Rooms[0].Participants != 1 {
			t.Errorf("summary %v, links %v, rooms %v", s.Summary, s.OtherLinks, s.Rooms)
		}
		c.Kill("node20")
		var last *adminpb.NodeStatus
		c.waitFor(time.Minute, "node20 is missing", func() bool {
			time.Sleep(time.Second)
			nodes := summary().Nodes
			last = nodes[len(nodes)-1]
			return last.Stale
		})
		if last.Name != "node20" || last.Region == "" {
			t.Errorf("the missing node is %v", last)
		}
	})
}
