package cluster

import (
	"maps"
	"testing"

	"maille/placement/consensus"
)

func TestPeersToRemember(t *testing.T) {
	saved := map[string]string{"down": "a:1", "removed": "b:1", "moved": "c:1"}
	if got := peersToRemember(saved, nil, nil); !maps.Equal(got, saved) {
		t.Errorf("with a new store: %v", got)
	}
	got := peersToRemember(saved, map[string]string{"moved": "d:1", "new": "e:1"}, []consensus.Server{{Name: "down"}, {Name: "moved"}})
	if want := map[string]string{"down": "a:1", "moved": "d:1", "new": "e:1"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
