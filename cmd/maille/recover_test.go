package main

import (
	"strings"
	"testing"

	"maille/node/config"
	"maille/placement/consensus"
	meshpb "maille/proto/mesh"
)

// Recovery is refused if the stopped node's cluster does not need it.
func TestCheckRecoveryNeeded(t *testing.T) {
	cfg := config.Default()
	cfg.Name = "paris"
	servers := []consensus.Server{{Name: "lyon", Voter: true}, {Name: "nantes"}, {Name: "paris", Voter: true}, {Name: "rennes", Voter: true}}
	for _, tt := range []struct {
		name   string
		others []*meshpb.StatusResponse
		want   string
	}{
		{"nobody answers", nil, ""},
		{"a leader", []*meshpb.StatusResponse{{Node: "nantes", Initialised: true, Leader: "lyon"}}, "lyon is its leader"},
		{"majority including this node", []*meshpb.StatusResponse{{Node: "lyon", Initialised: true}}, "2 of 3 voters still have their disks, including lyon"},
		{"the others start with empty disks", []*meshpb.StatusResponse{{Node: "lyon"}, {Node: "rennes"}}, ""},
		{"non-voter", []*meshpb.StatusResponse{{Node: "nantes", Initialised: true}}, ""},
	} {
		err := checkRecoveryNeeded(cfg, "node.yaml", servers, tt.others)
		if (err == nil) != (tt.want == "") || err != nil && !(strings.Contains(err.Error(), tt.want) && strings.Contains(err.Error(), "maille serve -c node.yaml")) {
			t.Errorf("%s: %v, want it to say %q", tt.name, err, tt.want)
		}
	}
}

func TestClusterPort(t *testing.T) {
	for seed, want := range map[string]string{"192.0.2.1:7946": "192.0.2.1:7884", "[2001:db8::1]:7956": "[2001:db8::1]:7894"} {
		if got, err := config.Default().Ports.ClusterAt(seed); got != want || err != nil {
			t.Errorf("%s: %s, %v", seed, got, err)
		}
	}
}
