package loadtest

import (
	"testing"

	"maille/bench/load/wan"
)

// Clients are spread over the nodes of their region, and go to another region only when all of those have failed.
func TestBalancerPrefersLocalNodes(t *testing.T) {
	paris, lyon := new(wan.Region), new(wan.Region)
	node := func(name string, r *wan.Region) *member {
		return &member{name: name, region: r, exited: make(chan struct{})}
	}
	all := []*member{node("lyon-1", lyon), node("paris-1", paris), node("paris-2", paris)}
	b := &balancer{region: paris, nodes: func() []*member { return all }, open: make(map[*member]int)}
	pick := func(failed ...*member) string {
		if n := b.pick(failed); n != nil {
			return n.name
		}
		return "none"
	}
	expect := func(got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	expect(pick(), "paris-1")
	expect(pick(), "paris-2")
	expect(pick(), "paris-1")
	expect(pick(all[2]), "paris-1") // paris-2 does not respond
	close(all[1].exited)            // paris-1 crashes
	expect(pick(), "paris-2")
	all[2].stopped = true // paris-2 is draining
	expect(pick(), "lyon-1")
	expect(pick(all[0]), "none")
}

func TestBalancerIsUsedOnlyIfItHasAChoice(t *testing.T) {
	paris, lyon := new(wan.Region), new(wan.Region)
	nodes := []*member{{region: lyon, ip: "lyon-1"}, {region: paris, ip: "paris-1"}, {region: lyon, ip: "lyon-2"}}
	r := &run{s: new(Scenario), mesh: &mesh{nodes: nodes}, balancers: []*balancer{{region: paris}, {region: lyon}}}
	if got := r.signalAddr(0); got != nodes[1].signalAddr() {
		t.Errorf("a region with one node dials %s", got)
	}
	if got := r.signalAddr(1); got != r.balancers[1].addr() {
		t.Errorf("a region with two nodes dials %s", got)
	}
	r.s.Faults = make([]Fault, 1)
	if got := r.signalAddr(0); got != r.balancers[0].addr() {
		t.Errorf("a region whose node may fail dials %s", got)
	}
}
