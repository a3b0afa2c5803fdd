package cluster

import (
	"testing"

	"maille/mesh/gossip"
)

// Raft can dial peers, and features can list them, while Start is still setting the fields.
func TestPeersAreUnknownBeforeStart(t *testing.T) {
	m := &Mesh{started: make(chan struct{}), gossip: new(gossip.Gossip)}
	if addr, err := m.ClusterAddr("lyon"); err == nil {
		t.Error("ClusterAddr returned", addr)
	}
	if others := m.OtherNodes(); len(others) > 0 || m.Linked("lyon") || m.Hears("lyon") {
		t.Error("the mesh has peers:", others)
	}
}
