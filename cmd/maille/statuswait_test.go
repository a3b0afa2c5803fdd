package main

import (
	"testing"

	adminpb "maille/proto/admin"
)

func TestOnlySmallHealthyClustersRestartWithoutQuorum(t *testing.T) {
	type nodes = []*adminpb.NodeStatus
	up := &adminpb.NodeStatus{State: "serving", Raft: "voter"}
	for name, tc := range map[string]struct {
		nodes nodes
		want  bool
	}{
		"one server":          {nodes{up}, true},
		"two, one removed":    {nodes{up, up, {State: "left", Raft: "none"}}, true},
		"three, one stopped":  {nodes{up, up, {State: "left", Raft: "voter"}}, false},
		"two, one silent":     {nodes{up, {State: "serving", Raft: "voter", Silent: true}}, false},
		"three, one no voter": {nodes{up, up, {State: "serving", Raft: "nonvoter"}}, false},
	} {
		if got := healthyButSmall(&adminpb.StatusResponse{Quorum: true, Nodes: tc.nodes}); got != tc.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
