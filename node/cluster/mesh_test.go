package cluster

import (
	"testing"

	"maille/mesh/gossip"
)

// Raft may dial peers, and features may list them, while Start is still initializing the Mesh.
func TestPeersAreUnknownBeforeStart(t *testing.T) {
	m := &Mesh{started: make(chan struct{}), gossip: new(gossip.Gossip)}
	if addr, err := m.ClusterAddr("lyon"); err == nil {
		t.Error("ClusterAddr returned", addr)
	}
	if others := m.OtherNodes(); len(others) > 0 || m.Evidence("lyon").LinkUp {
		t.Error("the mesh has peers:", others)
	}
}
