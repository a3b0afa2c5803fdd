package integration

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// clientNetwork contains all clients of a Cluster.
const clientNetwork = "10.1.0.0/24"

// office is a client network whose sessions all enter through Paris.
type office struct {
	*Cluster
	users int
}

func startOffice(t *testing.T) *office {
	c := StartWith(t, 46, 8*time.Millisecond, func(cfg *config.Config) {
		cfg.RegionLearning = config.Default().RegionLearning
		cfg.RoomRegions = config.RoomRegions{"cabinet": {"paris"}}
	}, "paris", "lyon", "reunion")
	for _, region := range []string{"paris", "lyon"} {
		c.Net.Path(region, "reunion", sim.Path{Delay: 90 * time.Millisecond})
	}
	time.Sleep(15 * time.Second) // gossip measures the new paths
	return &office{Cluster: c}
}

// setRTTs takes milliseconds.
func (o *office) setRTTs(paris, lyon, reunion int) {
	for region, ms := range map[string]int{"paris": paris, "lyon": lyon, "reunion": reunion} {
		o.Net.Path("office", region, sim.Path{Delay: time.Duration(ms) * time.Millisecond / 2})
	}
}

func (o *office) enter(room, query string) *Client {
	o.users++
	token := o.Token(defaultClaims(fmt.Sprint("user-", o.users), room))
	return o.join("office", "paris", query, client.Options{Token: token, SDK: livekit.ClientInfo_JS})
}

// expect runs one session after the other, and checks their nodes.
func (o *office) expect(room, query string, want ...string) {
	o.t.Helper()
	var got []string
	for range want {
		p := o.enter(room, query)
		got = append(got, livekit.NodeOf(p.Join().Participant))
		time.Sleep(3 * time.Second)
		_ = p.Close()
		time.Sleep(time.Second)
	}
	if !slices.Equal(got, want) {
		o.t.Fatalf("sessions were served by %v, want %v; evidence: %v", got, want, o.explain(room))
	}
}

func (o *office) explain(room string) *adminpb.RegionChoice {
	res, err := o.Nodes["paris"].Node.Admin().Explain(o.t.Context(), &adminpb.ExplainRequest{Room: room, Address: "10.1.0.77"})
	check(o.t, err)
	return res.Choice
}

// reconfigure restarts the entry node.
func (o *office) reconfigure(change func(*config.Config)) {
	m := o.Nodes["paris"]
	o.Stop(m)
	change(&m.options.Config)
	o.Restart(m)
	o.ready(len(o.Nodes))
	time.Sleep(10 * time.Second) // the node cancels its drain
}

func TestLearnsNearestRegion(t *testing.T) {
	if testing.Short() {
		t.Skip("runs three nodes for minutes of virtual time")
	}
	synctest.Test(t, func(t *testing.T) {
		o := startOffice(t)
		o.setRTTs(24, 10, 190)
		o.expect("standup", "", "paris")
		trials := 0
		for range 4 {
			if livekit.NodeOf(o.enter("standup", "").Join().Participant) != "paris" {
				trials++
			}
		}
		if trials != 1 {
			t.Errorf("%d concurrent joins explored", trials)
		}
		time.Sleep(7 * time.Second)
		o.Part()
		o.expect("standup", "", "lyon", "lyon")
		c := o.explain("standup")
		if c.Network != clientNetwork || c.Region != "lyon" || c.Reason != "measured" || int(c.Regions[0].RttMs) != 10 || c.Regions[2].State != "ruled out" {
			t.Errorf("explained as %v", c)
		}

		o.expect("standup", "?region=paris", "paris")
		o.expect("cabinet", "", "paris")
		if c := o.explain("cabinet"); c.Region != "paris" || c.Reason != "residency" {
			t.Errorf("a restricted room is explained as %v", c)
		}
		o.reconfigure(func(cfg *config.Config) { cfg.RegionLearning = config.LearnNothing })
		o.expect("standup", "", "paris")
		o.reconfigure(func(cfg *config.Config) {
			check(t, cfg.SetEnv([]string{"MAILLE_REGION_LEARNING=join", "MAILLE_REGION_CIDRS={reunion: [" + clientNetwork + "]}"}))
		})
		o.expect("standup", "", "reunion")
		o.reconfigure(func(cfg *config.Config) { cfg.RegionCIDRs = nil })

		o.setRTTs(24, 50, 200)
		o.expect("standup", "", "lyon", "lyon", "lyon", "lyon", "paris", "paris", "paris")
	})
}

func TestMovesToMuchNearerRegion(t *testing.T) {
	if testing.Short() {
		t.Skip("runs three nodes for minutes of virtual time")
	}
	synctest.Test(t, func(t *testing.T) {
		o := startOffice(t)
		o.setRTTs(190, 190, 10)
		restricted := o.enter("cabinet", "")
		ann := o.enter("standup", "")
		hinted := o.enter("standup", "?region=paris")
		time.Sleep(7 * time.Second)
		o.expect("standup", "", "reunion", "reunion")

		ann.Ends("MIGRATION RESUME")
		ann = o.join("office", "paris", "", client.Options{Token: ann.Token(), SDK: livekit.ClientInfo_JS, After: ann.Client})
		time.Sleep(30 * time.Second)
		for _, p := range []*Client{ann, hinted, restricted} {
			p.Stays()
		}
		if node := livekit.NodeOf(hinted.Participants()["user-2"]); node != "reunion" {
			t.Errorf("the moved participant is on %q", node)
		}

		// While Réunion is down, the network uses its entry node. Afterwards Bob is moved, but Ann not a second time.
		o.Part()
		o.Stop(o.Nodes["reunion"])
		time.Sleep(5 * time.Second)
		ann = o.join("office", "paris", "", client.Options{Token: o.Token(defaultClaims("user-2", "standup")), SDK: livekit.ClientInfo_JS})
		bob := o.enter("standup", "")
		o.Restart(o.Nodes["reunion"])
		bob.Ends("MIGRATION RESUME")
		time.Sleep(10 * time.Second)
		ann.Stays()
	})
}
