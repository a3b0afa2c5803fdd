// Package admintest builds the status of a synthetic cluster, for tests and benchmarks of the code that collects and
// displays it.
package admintest

import (
	"fmt"

	adminpb "maille/proto/admin"
)

var regions = []string{
	"ajaccio", "amiens", "bordeaux", "brest", "caen", "dijon", "grenoble", "lille", "limoges",
	"lyon", "marseille", "metz", "nantes", "nice", "paris", "rennes", "strasbourg", "toulouse",
}

// Cluster returns the complete status of a healthy cluster in up to 18 regions, as its first node reports it. Nodes are
// named ajaccio-1, amiens-1 and so on. The last room is the largest, and every node serves it.
func Cluster(nodes, rooms int) *adminpb.StatusResponse {
	s := &adminpb.StatusResponse{Quorum: true, AtMs: 1_800_000_000_000, RoomsTotal: uint32(rooms)}
	everywhere := make([]*adminpb.Serving, min(nodes, len(regions)))
	for i := range everywhere {
		everywhere[i] = &adminpb.Serving{Region: regions[i]}
	}
	for i := range nodes {
		region := everywhere[i%len(regions)]
		n := &adminpb.NodeStatus{
			Name: fmt.Sprintf("%s-%d", region.Region, i/len(regions)+1), Region: region.Region, Version: "v1", State: "serving", Raft: "nonvoter",
			Participants: uint32(350 + i), Tracks: uint32(700 + 2*i), BitsIn: 4e8, BitsOut: 9e8 + float64(i)*1e6, Cpu: 0.3 + float64(i*7%40)/100,
			UptimeMs: 100_000_000, Settings: map[string]string{"keys": "0123456789abcdef"},
		}
		if i < 5 {
			n.Raft = "voter"
		}
		region.Nodes = append(region.Nodes, n.Name)
		s.Nodes = append(s.Nodes, n)
	}
	s.Self, s.Leader, s.Nodes[0].Raft = s.Nodes[0].Name, s.Nodes[0].Name, "leader"
	for _, from := range s.Nodes {
		for _, to := range s.Nodes {
			l := &adminpb.LinkStatus{
				Node: from.Name, Peer: to.Name, Up: true, RttMs: 9.5, Loss: 0.001, QueueMs: 0.2, DemandBps: 8e6,
				PacketsOut: 1e8, PacketsIn: 1e8, BytesOut: 1e11, BytesIn: 1e11, StreamsOut: 12, StreamsIn: 12,
			}
			switch {
			case from == to:
			case from.Name == s.Self:
				s.Links = append(s.Links, l)
			default:
				s.OtherLinks = append(s.OtherLinks, l)
			}
		}
	}
	for i := range rooms {
		n := s.Nodes[i%nodes]
		r := &adminpb.RoomStatus{
			Name: fmt.Sprintf("meeting-%04d", i), Sid: fmt.Sprintf("RM_%012d", i), Epoch: uint64(i + 1), CreatedMs: s.AtMs, Participants: uint32(2 + i%7),
			Serving: []*adminpb.Serving{{Region: n.Region, Nodes: []string{n.Name}}},
		}
		if i == rooms-1 {
			r.Name, r.Participants, r.Serving = "town-hall", uint32(10*nodes), everywhere
		}
		s.Rooms = append(s.Rooms, r)
	}
	return s
}

// Disrupt gives a Cluster of at least 40 nodes a bad morning: the nodes in lille are missing, the links of brest-1 are
// down, the path between lyon and paris is lossy, nice-1 is busy, and every second node runs another version.
func Disrupt(s *adminpb.StatusResponse) *adminpb.StatusResponse {
	region := make(map[string]string)
	for i, n := range s.Nodes {
		region[n.Name] = n.Region
		switch {
		case n.Region == "lille":
			s.Nodes[i] = &adminpb.NodeStatus{Name: n.Name, Region: n.Region, Raft: n.Raft, State: "unknown", Stale: true}
		case n.Name == "nice-1":
			n.Cpu = 0.93
		case i%2 == 1:
			n.Version = "v2"
		}
	}
	for _, links := range []*[]*adminpb.LinkStatus{&s.Links, &s.OtherLinks} {
		var kept []*adminpb.LinkStatus
		for _, l := range *links {
			switch a, b := region[l.Node], region[l.Peer]; {
			case a == "lille" || b == "lille":
				continue
			case l.Node == "brest-1" || l.Peer == "brest-1":
				l = &adminpb.LinkStatus{Node: l.Node, Peer: l.Peer}
			case min(a, b) == "lyon" && max(a, b) == "paris":
				l.Loss = 0.08
			}
			kept = append(kept, l)
		}
		*links = kept
	}
	return s
}
