package integration

import (
	"maps"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	adminpb "maille/proto/admin"
)

var stoppedSeries = regexp.MustCompile(`^maille_node_stopped_timestamp_seconds{cause="(\w+)",node="(.+)"}$`)

// wantStops checks the causes, by node, that the running nodes export.
func (c *Cluster) wantStops(when string, want map[string]string) {
	c.t.Helper()
	time.Sleep(5 * time.Second)
	got := make(map[string]string)
	for name, member := range c.Nodes {
		if member.Node == nil || member.killed.Load() {
			continue
		}
		for series := range c.Metrics(name) {
			if m := stoppedSeries.FindStringSubmatch(series); m != nil {
				got[m[2]] = m[1]
			}
		}
	}
	if !maps.Equal(got, want) {
		c.t.Errorf("%s: %v, want %v", when, got, want)
	}
}

func TestOnlyPlannedStopsAreExported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 1, 5*time.Millisecond, "paris", "lyon", "brest")
		lyon := c.Nodes["lyon"]
		drain := func(undrain bool) {
			_, err := lyon.Node.Admin().Drain(t.Context(), &adminpb.DrainRequest{Undrain: undrain})
			check(t, err)
		}
		restart := func() {
			c.Restart(lyon)
			c.wantStops("after its return", nil)
		}

		drain(false)
		c.Stop(lyon)
		c.wantStops("after a drain and a stop", map[string]string{"lyon": "drained"})
		restart()

		drain(false)
		drain(true)
		lyon.Node.Drain(t.Context()) // as on SIGTERM
		c.Stop(lyon)
		c.wantStops("after a stop alone", map[string]string{"lyon": "stopped"})
		restart()

		drain(false)
		c.Crash("lyon")
		time.Sleep(15 * time.Second) // until gossip has dropped it
		c.wantStops("after a kill during a drain", nil)
		_, err := c.Nodes["paris"].Node.Admin().Remove(t.Context(), &adminpb.RemoveRequest{Node: "lyon"})
		check(t, err)
		c.wantStops("after its removal", map[string]string{"lyon": "removed"})
	})
}

func TestStopOfEnrolledNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, dir := Start(t, 1, 5*time.Millisecond, "paris"), t.TempDir()
		c.credential("lyon", dir)
		m := c.enrol("lyon", dir)
		c.awaitMembers("the node has joined", m)
		c.Stop(m)
		c.wantStops("after its stop", map[string]string{m.Name: "elastic"})

		c.waitFor(time.Hour, "placement has forgotten the node", func() bool {
			time.Sleep(2 * time.Minute)
			return len(c.Status("paris").Nodes) == 1
		})
		time.Sleep(2 * time.Minute)
		_, err := c.Nodes["paris"].Node.Admin().Remove(t.Context(), &adminpb.RemoveRequest{Node: m.Name})
		check(t, err)
		c.wantStops("after a late removal", map[string]string{m.Name: "removed"})
	})
}

func TestRoomOnSeveralNodesCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 1, 20*time.Millisecond, "paris", "lyon", "brest")
		c.Join("paris", "both", "ann")
		c.Join("lyon", "both", "bob")
		c.Join("paris", "local", "cleo")
		time.Sleep(3 * time.Second)
		for name, want := range map[string]float64{"paris": 2, "lyon": 1, "brest": 0} {
			if m := c.Metrics(name); m["maille_rooms_in_cluster"] != 2 || m["maille_rooms_in_region"] != want {
				t.Errorf("%s counts %v rooms, and %v in its region", name, m["maille_rooms_in_cluster"], m["maille_rooms_in_region"])
			}
		}
	})
}
