package sessions

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	meshpb "maille/proto/mesh"
	pb "maille/proto/sessions"
)

func TestHistoryStaysInAllowedRegions(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		paris, lyon, only := c.start("paris"), c.start("lyon"), []string{"paris"}
		c.Apply(&meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{
			Name: "board", Sid: "RM_1", Settings: &meshpb.RoomSettings{AllowedRegions: only},
		}}})
		run(paris.join("ann", "board"), 1, pb.Cause_UPLINK, "").Update(func(p *pb.Session) { p.AllowedRegions = only })
		for _, p := range []*pb.Session{
			{Identity: "by-config", Room: "cabinet"},
			{Identity: "by-room", Room: "board"},
			{Identity: "by-token", Room: "new", AllowedRegions: only},
			{Identity: "by-conflict", Room: "cabinet", AllowedRegions: []string{"lyon"}},
			{Identity: "by-outage", Room: "new", AllowedRegions: []string{"brest"}},
		} {
			p.JoinFailure = "the room is full"
			lyon.Refuse(p)
			time.Sleep(time.Second)
		}
		paris.expect(everything, "by-token by-room by-config ann")
		if got := lyon.expect(everything, "").Coverage; !slices.Equal(got.WithheldRegions, only) {
			t.Errorf("coverage: %v", got)
		}
		networks, err := lyon.Networks(t.Context(), new(pb.NetworksRequest))
		if shown := lyon.show("ann"); shown.Session != nil || len(shown.Samples) > 0 || len(networks.Networks) > 0 || err != nil {
			t.Errorf("lyon received %v and %v (%v)", shown, networks, err)
		}
		if lyon.onDisk("by-") || lyon.summaries.Load() != 0 || lyon.dropped(droppedResidency) != 2 {
			t.Errorf("lyon kept a refusal: %d summaries, %d dropped", lyon.summaries.Load(), lyon.dropped(droppedResidency))
		}
	})
}

func TestIdleNodeExpiresHistoryAfterAWeek(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		n := c.start("paris")
		n.join("annabelle", "standup").End(left)
		time.Sleep(4 * time.Hour)
		n.join("bob", "standup").End(left)
		time.Sleep(164*time.Hour - time.Minute)
		n.expect(everything, "bob annabelle")
		if time.Sleep(2 * time.Minute); n.onDisk("annabelle") {
			t.Error("an expired session is on disk")
		}
		n.expect(everything, "bob")
	})
}

func TestTurningOffDeletesHistory(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		n := c.start("paris")
		n.join("ann", "standup")
		if n.stop(); !n.onDisk("standup") {
			t.Fatal("the shutdown did not store the live session")
		}
		n = c.start("paris", turnOff)
		n.Refuse(&pb.Session{Identity: "cleo", Room: "standup"})
		run(n.join("bob", "standup"), 4, pb.Cause_NONE, "").End(left)
		if n.onDisk("standup") || n.summaries.Load() != 0 {
			t.Error("the node keeps or exports history")
		}
	})
}

func TestErasureReachesEveryNode(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		paris, lyon, brest := c.start("paris"), c.start("lyon"), c.start("brest")
		run(brest.join("annabelle", "standup"), 1, pb.Cause_UPLINK, "")
		brest.stop()
		live := paris.join("annabelle", "standup")
		bob := run(lyon.join("bob", "standup"), 4, pb.Cause_SPEAKER_UPLINK, "annabelle")
		if !paris.onDisk("annabelle") || !lyon.onDisk("annabelle") {
			t.Fatal("nothing to erase")
		}
		c.SetQuorum(false)
		res, err := paris.Erase(t.Context(), &pb.EraseRequest{Identity: "annabelle"})
		if err != nil || !slices.Equal(res.Pending, []string{"brest"}) || paris.onDisk("annabelle") || lyon.onDisk("annabelle") {
			t.Fatalf("the running nodes have not erased the identity: %v, %v", res, err)
		}
		c.SetQuorum(true)
		run(live, 1, pb.Cause_UPLINK, "").End(left)
		run(bob, 1, pb.Cause_SPEAKER_UPLINK, "annabelle").End(left)
		time.Sleep(time.Hour)
		brest = c.start("brest")
		time.Sleep(checkpointInterval)
		for _, n := range []*testNode{paris, lyon, brest} {
			if n.onDisk("annabelle") {
				t.Errorf("%s has the identity on disk", n.deps.Config.Name)
			}
		}
		if got := brest.show("bob"); len(got.Samples) != 5 || strings.Contains(got.String(), "annabelle") || paris.summaries.Load() != 0 {
			t.Errorf("%d summaries, and bob's session is %v", paris.summaries.Load(), got)
		}
		paris.join("annabelle", "review")
		brest.expect(everything, "annabelle bob")
	})
}

func TestRefusalsAreRateLimited(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		n := c.start("paris")
		refuse := func(identity string) {
			n.Refuse(&pb.Session{Identity: identity, Room: "standup", JoinFailure: "the room is full"})
		}
		for range 2 * refusalBurst {
			refuse("eve")
		}
		refuse("ann")
		for i := range 2 * refusalBurst {
			refuse(fmt.Sprint(i))
		}
		if v := n.expect(&pb.ListRequest{Identity: "ann"}, "ann").Sessions[0].Verdict; v.Cause != pb.Cause_JOIN_REFUSED {
			t.Errorf("verdict: %v", v)
		}
		if got := n.summaries.Load(); got != refusalBurst || n.dropped(droppedFlood) != 3*refusalBurst+1 {
			t.Errorf("%d refusals are recorded and %d dropped", got, n.dropped(droppedFlood))
		}
	})
}
