package policy

import (
	"slices"
	"testing"

	"maille/mesh/view"
)

func TestBusyNodesAreLastChoiceAsGateway(t *testing.T) {
	v := view.Snapshot{}
	for _, name := range []string{"a", "b", "c"} {
		v.Nodes = append(v.Nodes, view.Node{Name: name, Region: "r"})
	}
	nodes := []string{"a", "b", "c"}
	for _, tc := range []struct {
		busy []string
		want []string
	}{
		{nil, nodes},
		{[]string{"a"}, []string{"b", "c", "a"}},
		{[]string{"a", "b"}, []string{"c", "a", "b"}},
		{nodes, nodes},
	} {
		for i, n := range v.Nodes {
			v.Nodes[i].Load.Busy = slices.Contains(tc.busy, n.Name)
		}
		if got := Gateways(v, nodes); !slices.Equal(got, tc.want) {
			t.Errorf("%v busy: %v, want %v", tc.busy, got, tc.want)
		}
	}
}

// When a region's gateway changes, the region has to fetch every track again, so the busy flag must not change with
// every fluctuation in load.
func TestBusyHasHysteresis(t *testing.T) {
	busy := false
	for i, step := range []struct {
		load view.Load
		want bool
	}{
		{view.Load{CPU: 0.6}, false},
		{view.Load{CPU: 0.72}, true},
		{view.Load{CPU: 0.6}, true},
		{view.Load{CPU: 0.4}, false},
		{view.Load{CPU: 0.4, BitsIn: 8e8, Bandwidth: 1e9}, true},
		{view.Load{CPU: 0.4, BitsIn: 8e8}, false},
	} {
		if busy = Busy(step.load, busy); busy != step.want {
			t.Errorf("step %d: busy %v", i, busy)
		}
	}
}

func TestLoadOrdersNodes(t *testing.T) {
	bestFirst := []view.Load{
		{CPU: 0.2},
		{CPU: 0.2, Memory: 0.7},
		{CPU: 1, Overload: view.RefusesRecordings}, // busy with ffmpeg
		{CPU: 0.86, Overload: view.RefusesRooms},
		{Memory: 0.81, Overload: view.RefusesJoins},
	}
	for i, l := range bestFirst[1:] {
		if better := bestFirst[i]; loadCost(better, 0) >= loadCost(l, 0) {
			t.Errorf("%+v does not cost less than %+v", better, l)
		}
	}
}
