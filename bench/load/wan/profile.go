package wan

import (
	"fmt"
	"strings"
	"time"

	"maille/bench/load/france"
	"maille/bench/load/netpath"
)

// Profile defines the paths between all regions.
type Profile struct {
	Name, About string
	// delays are the one-way delays between regions 1 and 2, 1 and 3, and 2 and 3. Additional regions reuse them.
	delays [3]time.Duration
	// places replaces delays if it is set. Additional regions start again with the first.
	places []france.Region
	base   netpath.Path // all other path parameters
}

const us = time.Microsecond

// Profiles are the networks that --wan accepts. The delays of france, europe and world assume light in fibre (200 km
// per ms) over 1.5 times the distance between the cities, to allow for indirect routes. bad and awful are conditions
// under which meetings must still work. bad has 5% loss at 100 ms RTT. awful is the worst case from a test of cascaded
// SFUs: 300 ms RTT, 20% loss, 5% reordering and 1% duplication.
var Profiles = []Profile{
	{Name: "lan", About: "one data centre", delays: [3]time.Duration{150 * us, 150 * us, 150 * us}},
	{
		Name: "france", About: "Paris, Lyon, Marseille: 4 to 10 ms RTT",
		delays: [3]time.Duration{2900 * us, 5000 * us, 2100 * us},
		base:   netpath.Path{Jitter: 500 * us},
	},
	{
		Name: "europe", About: "Paris, Helsinki, Lisbon: 22 to 50 ms RTT",
		delays: [3]time.Duration{14300 * us, 10900 * us, 25200 * us},
		base:   netpath.Path{Jitter: 1000 * us, Loss: 0.0001},
	},
	{
		Name: "world", About: "Paris, New York, Singapore: 88 to 230 ms RTT, 0.1% loss",
		delays: [3]time.Duration{43800 * us, 80500 * us, 115000 * us},
		base:   netpath.Path{Jitter: 2000 * us, Loss: 0.001},
	},
	{Name: "distant", About: "100 ms RTT, no loss", delays: [3]time.Duration{50000 * us, 50000 * us, 50000 * us}},
	{
		Name: "bad", About: "100 ms RTT, 5% loss in bursts of 5 packets",
		delays: [3]time.Duration{50000 * us, 50000 * us, 50000 * us},
		base:   netpath.Path{Jitter: 10000 * us, Loss: 0.05, Burst: 5},
	},
	{
		Name: "awful", About: "300 ms RTT, 20% loss in bursts of 5 packets, 5% reordered, 1% duplicated",
		delays: [3]time.Duration{150000 * us, 150000 * us, 150000 * us},
		base:   netpath.Path{Jitter: 30000 * us, Loss: 0.2, Burst: 5, Reorder: 0.05, Duplicate: 0.01},
	},
	{
		Name: "national", About: "the 18 regions of France, in the order of the scenario regions-18: 3 to 249 ms RTT",
		places: france.Regions, base: netpath.Path{Jitter: 500 * us},
	},
}

// ProfileNamed returns the profile with the given name. If there is none, the error lists the valid names.
func ProfileNamed(name string) (Profile, error) {
	var names []string
	for _, p := range Profiles {
		if p.Name == name {
			return p, nil
		}
		names = append(names, p.Name)
	}
	return Profile{}, fmt.Errorf("unknown network %q; use one of %s", name, strings.Join(names, ", "))
}

// Path returns the path between two regions, given their zero-based indexes.
func (p Profile) Path(a, b int) netpath.Path {
	out := p.base
	if n := len(p.places); n > 0 {
		out.Delay = france.Delay(p.places[a%n], p.places[b%n])
	} else {
		out.Delay = p.delays[(a+b-1)%len(p.delays)]
	}
	return out
}
