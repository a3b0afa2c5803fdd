package rendezvous

import (
	"strings"
	"testing"

	"maille/mesh/view"
)

func TestOrderOfReleasedVersions(t *testing.T) {
	for key, want := range map[string]string{"standup\x00": "brest lille nice paris lyon", "TS_1": "nice lyon brest paris lille"} {
		nodes := []view.Node{{Name: "brest"}, {Name: "lille"}, {Name: "lyon"}, {Name: "nice"}, {Name: "paris"}}
		Sort(key, nodes)
		var names []string
		for _, n := range nodes {
			names = append(names, n.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%q: %s, want %s", key, got, want)
		}
	}
}
