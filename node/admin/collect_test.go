package admin

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"maille/mesh/rpc"
	"maille/node/admin/admintest"
	adminpb "maille/proto/admin"
)

// syntheticCluster holds what each node knows of an admintest cluster.
type syntheticCluster struct {
	all   *adminpb.StatusResponse
	links map[string][]*adminpb.LinkStatus
	rooms map[string][]*adminpb.RoomStatus
}

func newSyntheticCluster(all *adminpb.StatusResponse) *syntheticCluster {
	c := &syntheticCluster{all: all, links: map[string][]*adminpb.LinkStatus{all.Self: all.Links}, rooms: make(map[string][]*adminpb.RoomStatus)}
	for _, l := range all.OtherLinks {
		c.links[l.Node] = append(c.links[l.Node], l)
	}
	for _, r := range all.Rooms {
		for _, s := range r.Serving {
			for _, node := range s.Nodes {
				c.rooms[node] = append(c.rooms[node], &adminpb.RoomStatus{Name: r.Name, Epoch: r.Epoch, Participants: r.Participants})
			}
		}
	}
	return c
}

// status collects the status as the first node does, and counts the bytes that the other nodes send to it.
func (c *syntheticCluster) status(req *adminpb.StatusRequest) (s *adminpb.StatusResponse, received int) {
	local := proto.CloneOf(&adminpb.StatusResponse{Self: c.all.Self, Leader: c.all.Leader, AtMs: c.all.AtMs, Quorum: true, Nodes: c.all.Nodes, Rooms: c.all.Rooms, Links: c.all.Links})
	for _, r := range local.Rooms {
		r.Participants = 0
	}
	for _, r := range c.rooms[local.Self] {
		local.Rooms[r.Epoch-1].Participants = r.Participants
	}
	collect := newCollector(local, req, nil)
	for _, n := range c.all.Nodes[1:] {
		if n.Stale {
			continue
		}
		report := &adminpb.StatusResponse{Self: n.Name, Rooms: c.rooms[n.Name]}
		report.Nodes, report.Links = append(report.Nodes, c.all.Nodes...), append(report.Links, c.links[n.Name]...)
		report = ownReport(report, collect.peerRequest())
		received += proto.Size(report)
		collect.add(n.Name, report, nil)
	}
	return collect.finish(nil), received
}

func overview() *adminpb.StatusRequest { return &adminpb.StatusRequest{Summary: true, MostRooms: 50} }

func TestSummaryGrowsLinearly(t *testing.T) {
	_, quarter := newSyntheticCluster(admintest.Cluster(25, 2000)).status(overview())
	s, full := newSyntheticCluster(admintest.Cluster(100, 8000)).status(overview())
	if full > 5*quarter {
		t.Errorf("the other nodes send %d bytes, and %d at a quarter of the size", full, quarter)
	}
	if size := proto.Size(s); size > 32<<10 || len(s.OtherLinks) != 0 || len(s.Problems) != 0 {
		t.Errorf("%d bytes with %d links of other nodes, and the problems %v", size, len(s.OtherLinks), s.Problems)
	}
	if s.RoomsTotal != 8000 || len(s.Rooms) != 50 || s.Rooms[0].Name != "town-hall" || s.Rooms[0].Participants != 1000 {
		t.Errorf("%d of %d rooms, the first is %v", len(s.Rooms), s.RoomsTotal, s.Rooms[0])
	}
}

// Scripts and older commands ask for no summary, and a small cluster needs none.
func TestCompleteStatus(t *testing.T) {
	for nodes, req := range map[int]*adminpb.StatusRequest{100: {}, 20: {Summary: true}} {
		all := admintest.Cluster(nodes, 80*nodes)
		s, _ := newSyntheticCluster(all).status(req)
		if !proto.Equal(s, all) {
			t.Errorf("%d nodes: the status differs; it has %d rooms and %d links of other nodes", nodes, len(s.Rooms), len(s.OtherLinks))
		}
		if size := proto.Size(s); size > rpc.MaxMessage/2 {
			t.Errorf("%d nodes: %d bytes come close to the cluster port's message limit", nodes, size)
		}
	}
}

func TestSummaryGroupsProblems(t *testing.T) {
	c := newSyntheticCluster(admintest.Disrupt(admintest.Cluster(100, 100)))
	s, _ := c.status(overview())
	var got []string
	for _, p := range s.Problems {
		got = append(got, fmt.Sprintf("%v %s | %s", p.Urgent, p.Text, p.Next))
	}
	want := []string{
		"true 6 nodes are missing: lille-1, lille-2, lille-3, lille-4, lille-5, lille-6 | for each node, restart it, or remove it with:  maille node remove NODE",
		"true 93 links are down, all to or from brest-1 | check UDP port 7883 between them",
		"false 30 links are lossy, all between regions lyon and paris | ",
		"false versions differ: v1 on ajaccio-1, bordeaux-1, caen-1, grenoble-1, limoges-1 and 46 more; v2 on amiens-1, brest-1, dijon-1, lyon-1, metz-1 and 38 more | ",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if s.UnhealthyLinks != 93+30 || len(s.OtherLinks) > summaryLinkLimit {
		t.Errorf("%d unhealthy links, %d listed", s.UnhealthyLinks, len(s.OtherLinks))
	}
}

// The console shows both directions of each link of the selected node.
func TestSummaryWithLinksOfOneNode(t *testing.T) {
	s, _ := newSyntheticCluster(admintest.Cluster(30, 1)).status(&adminpb.StatusRequest{Summary: true, LinksOf: "lyon-1"})
	if want := 2*29 - 1; len(s.OtherLinks) != want { // the reporting node's own link is in Links
		t.Errorf("%d links, want %d", len(s.OtherLinks), want)
	}
}

// A report about an earlier room of the same name, or from a node that failed, changes no participant count.
func TestStaleReports(t *testing.T) {
	c := newCollector(admintest.Cluster(3, 1), nil, nil)
	c.add("amiens-1", &adminpb.StatusResponse{Rooms: []*adminpb.RoomStatus{{Name: "town-hall", Epoch: 9, Participants: 99}, {Name: "other"}}}, nil)
	c.add("bordeaux-1", nil, context.DeadlineExceeded)
	if s := c.finish(nil); s.Rooms[0].Participants != 30 || s.Nodes[1].Silent || !s.Nodes[2].Silent {
		t.Error(s.Rooms, s.Nodes)
	}
}

// BenchmarkStatus measures the node that collects a status, and the reduction of each report by the other nodes.
func BenchmarkStatus(b *testing.B) {
	for _, nodes := range []int{10, 100} {
		c := newSyntheticCluster(admintest.Cluster(nodes, 80*nodes))
		for _, req := range []*adminpb.StatusRequest{overview(), {}} {
			b.Run(fmt.Sprintf("nodes=%d/summary=%v", nodes, req.Summary), func(b *testing.B) {
				var s *adminpb.StatusResponse
				var received int
				for b.Loop() {
					s, received = c.status(req)
				}
				b.ReportMetric(float64(received), "B-from-nodes")
				b.ReportMetric(float64(proto.Size(s)), "B-response")
			})
		}
	}
}
