package admin

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"maille/mesh/view"
	"maille/placement/consensus"
	adminpb "maille/proto/admin"
)

func TestRecoveryIsSuggestedOnlyIfTheQuorumIsLost(t *testing.T) {
	names := []string{"brest", "lyon", "paris"}
	wiped := &adminpb.StatusResponse{Waiting: "paris is already in a cluster"}
	for name, tc := range map[string]struct {
		stores      string // the incarnation of each node; paris knows all three as "a"
		brest, lyon *adminpb.StatusResponse
		want        string
	}{
		"two disks lost":   {"bba", wiped, wiped, "maille cluster recover"},
		"one disk lost":    {"baa", wiped, new(adminpb.StatusResponse), "TCP port 7884"},
		"a new cluster":    {"aaa", wiped, wiped, "TCP port 7884"},
		"a node is silent": {"bba", wiped, nil, "start the missing voters"},
		"paris is outdated": {
			"bba", wiped, &adminpb.StatusResponse{Quorum: true, Leader: "lyon"}, "no contact with lyon",
		},
		"paris is outdated during an election": {
			"bba", new(adminpb.StatusResponse), new(adminpb.StatusResponse), "TCP port 7884",
		},
	} {
		var servers []consensus.Server
		var v view.Snapshot
		local := &adminpb.StatusResponse{Self: "paris"}
		for i, n := range names {
			servers = append(servers, consensus.Server{Name: n, Incarnation: "a", Voter: true})
			v.Nodes = append(v.Nodes, view.Node{Name: n, Incarnation: tc.stores[i : i+1]})
			local.Nodes = append(local.Nodes, &adminpb.NodeStatus{Name: n, State: "serving", Raft: "voter"})
		}
		c := newCollector(local, new(adminpb.StatusRequest), lostQuorumProblems(servers, v))
		for node, report := range map[string]*adminpb.StatusResponse{"brest": tc.brest, "lyon": tc.lyon} {
			var err error
			if report == nil {
				err = errors.New("timeout")
			}
			c.add(node, report, err)
		}
		got := fmt.Sprint(c.finish(nil).Problems)
		if !strings.Contains(got, tc.want) || strings.Contains(got, "recover") != strings.Contains(tc.want, "recover") {
			t.Errorf("%s: got %s, want %q", name, got, tc.want)
		}
	}
}
