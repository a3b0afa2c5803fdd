package sessions

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
	pb "maille/proto/sessions"
)

func TestSearch(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		paris, lyon := c.start("paris"), c.start("lyon")
		ann := paris.join("ann", "standup")
		run(lyon.join("bob", "standup"), 3, pb.Cause_DOWNLINK, "").End(left)
		time.Sleep(4 * time.Hour)
		noon := time.Now().UnixMilli()
		lyon.join("cleo", "review").Update(func(p *pb.Session) { p.Prefix, p.RoomSid = "2001:db8:1:2::9", "RM_1" })
		run(ann, 1, pb.Cause_NONE, "")

		all := paris.expect(everything, "cleo bob ann").Sessions
		if bob := all[1]; !all[0].Live || bob.Live || bob.LeaveReason != left || bob.Verdict.Cause != pb.Cause_DOWNLINK || bob.Node != "lyon" {
			t.Errorf("sessions: %v", all)
		}
		paris.expect(&pb.ListRequest{Identity: "bob"}, "bob")
		paris.expect(&pb.ListRequest{Identity: "bob", Room: "review"}, "")
		paris.expect(&pb.ListRequest{Room: "standup"}, "bob ann")
		paris.expect(&pb.ListRequest{RoomSid: "RM_1"}, "cleo")
		paris.expect(&pb.ListRequest{SinceMs: noon}, "cleo ann")
		paris.expect(&pb.ListRequest{UntilMs: noon}, "bob ann")
		paris.expect(&pb.ListRequest{PoorOnly: true}, "bob")
		paris.expect(&pb.ListRequest{Prefix: "2001:db8:1::/48"}, "cleo")
		paris.expect(&pb.ListRequest{Prefix: "192.0.2.1"}, "bob ann")
		for _, q := range []*pb.ListRequest{{PageToken: "?"}, {Prefix: "office"}, {Prefix: "192.0.0.0/16"}, {Identity: "\xff"}} {
			if _, err := paris.List(t.Context(), q); err == nil {
				t.Errorf("{%v} is accepted", q)
			}
		}
		if lyon.onDisk("192.0.2.77") || lyon.onDisk("1:2::9") || !lyon.onDisk("192.0.2.0/24") {
			t.Error("the files must hold prefixes instead of addresses")
		}
	})
}

func TestMovedSessionIsOne(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		paris, lyon := c.start("paris"), c.start("lyon")
		run(paris.join("ann", "standup"), 2, pb.Cause_UPLINK, "").End(Moved)
		run(lyon.join("ann", "standup"), 3, pb.Cause_UPLINK, "").End(Moved)
		run(paris.join("ann", "standup"), 1, pb.Cause_NONE, "").End(left)
		run(lyon.Begin(&pb.Session{Sid: "PA_ann", Identity: "eve", Room: "standup", Transport: "udp"}), 9, pb.Cause_DOWNLINK, "")

		lyon.expect(everything, "eve ann")
		res := lyon.show("ann")
		s := res.Session
		if len(s.Legs) != 3 || s.Legs[1].Node != "lyon" || s.LeaveReason != left || len(s.Timeline) != 2 || len(s.Findings) != 1 ||
			s.Verdict.PoorMs != 25_000 || s.Verdict.TotalMs != 30_000 || len(res.Samples) != 6 || res.Samples[5].TimeMs != s.EndMs {
			t.Errorf("got %v", res)
		}
	})
}

func TestPagesListEachSessionOnce(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		nodes := []*testNode{c.start("paris"), c.start("lyon")}
		var want []string
		for i := range 24 {
			nodes[i%2].join(fmt.Sprint(i), "standup").End(Moved)
			nodes[i%3%2].join(fmt.Sprint(i/2), "standup").End(Moved)
			want = slices.Insert(want, 0, fmt.Sprint(i))
		}
		for _, limit := range []uint32{1, 4, 24} {
			var got []string
			for q := (&pb.ListRequest{Limit: limit}); ; {
				res := nodes[0].list(q)
				if len(res.Sessions) != int(limit) {
					t.Fatalf("a page has %d sessions, want %d", len(res.Sessions), limit)
				}
				for _, s := range res.Sessions {
					got = append(got, s.Identity)
				}
				if q.PageToken = res.NextPageToken; q.PageToken == "" {
					break
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("pages of %d: %v", limit, got)
			}
		}
	})
}

func TestResultNamesMissingNodes(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		asked, stopped := c.start("asked"), c.start("stopped")
		c.start("off", turnOff)
		c.start("cut")
		c.Cut("asked", "cut")
		c.start("failed").crash()
		asked.join("ann", "standup")
		stopped.join("bob", "standup")
		stopped.stop()
		c.setState("stopped", meshpb.NodeState_NODE_STATE_LEFT)
		c.Apply(&meshpb.Command{Body: &meshpb.Command_ForgetNode{ForgetNode: &meshpb.ForgetNode{Node: "stopped"}}})
		time.Sleep(time.Minute)

		want := &pb.Coverage{Unreachable: []string{"cut", "failed", "stopped"}, Disabled: []string{"off"}}
		if got := asked.expect(everything, "ann").Coverage; !proto.Equal(got, want) {
			t.Errorf("coverage: %v", got)
		}
		if got := asked.list(&pb.ListRequest{SinceMs: time.Now().UnixMilli()}).Coverage; slices.Contains(got.Unreachable, "stopped") {
			t.Errorf("coverage of the time after the node left: %v", got)
		}
	})
}

func TestWorstNetworks(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		paris, lyon := c.start("paris"), c.start("lyon")
		run(paris.join("ann", "standup"), 2, pb.Cause_UPLINK, "").End(left)
		run(lyon.join("bob", "standup"), 3, pb.Cause_DOWNLINK, "")
		run(lyon.join("cleo", "standup"), 20, pb.Cause_SPEAKER_UPLINK, "ann").Update(func(p *pb.Session) { p.Prefix = "198.51.100.1" })
		lyon.Begin(&pb.Session{Sid: "PA_dora", Prefix: "203.0.113.1", JoinFailure: "no media"}).End(left)
		lyon.Refuse(&pb.Session{Identity: "emil", Prefix: "198.51.100.1", JoinFailure: "the room is full"})
		res, err := paris.Networks(t.Context(), new(pb.NetworksRequest))
		check(t, err)
		var got []string
		for _, n := range res.Networks {
			got = append(got, fmt.Sprint(n.Prefix, n.Regions, n.Sessions, n.PoorSessions, n.FailedJoins, n.Totals.PoorMs))
		}
		if !slices.Equal(got, []string{"203.0.113.0/24[lyon] 1 0 1 0", "192.0.2.0/24[lyon paris] 2 2 0 25000", "198.51.100.0/24[lyon] 1 0 0 0"}) {
			t.Errorf("got %q", got)
		}
	})
}
