package loadtest

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/wan"
)

// Node statistics cover only the time after the ramp, and links between the same two regions are merged.
func TestNodeUsageExcludesRamp(t *testing.T) {
	n, err := wan.Open([]string{"paris", "lyon"}, 1)
	if err != nil {
		t.Skip(err)
	}
	defer n.Close()
	node := func(name, region string, before, after reading) *member {
		return &member{name: name, region: n.Region(region), before: before, after: after}
	}
	to := func(l linkReading, peers ...string) map[string]linkReading {
		out := make(map[string]linkReading)
		for _, p := range peers {
			out[p] = l
		}
		return out
	}
	nodes := []*member{
		node("paris-1", "paris", reading{cpu: 2 * time.Second, packets: 100, links: to(linkReading{bytes: 1000, packets: 10}, "lyon-1")},
			reading{cpu: 5 * time.Second, packets: 700, memory: 9, links: to(linkReading{bytes: 5000, packets: 40, rtt: 7}, "lyon-1", "paris-2")}),
		// paris-2 was added after the ramp.
		node("paris-2", "paris", reading{}, reading{cpu: time.Second, packets: 5, links: to(linkReading{bytes: 300, packets: 3, rtt: 8}, "lyon-1", "paris-1")}),
		node("lyon-1", "lyon", reading{links: to(linkReading{lost: 1}, "paris-1")}, reading{links: to(linkReading{lost: 3}, "paris-1", "paris-2")}),
	}
	r := &run{measured: []wan.Measured{{From: "paris", To: "lyon", Delay: 5}}}
	links := r.links(nodes, []result.Link{{From: "paris", To: "lyon", Minimum: 4000}, {From: "paris", To: "lyon", Minimum: 100}})
	want := result.Link{From: "paris", To: "lyon", Bytes: 4300, Minimum: 4100, Packets: 33, Lost: 5, Delay: 5, RTT: 8}
	if len(links) != 2 || links[1] != want {
		t.Errorf("%+v, want %+v", links, want)
	}
	if got, want := fmt.Sprint(servers(nodes)[:2]), "[{paris-1 paris 3s 9 600 false} {paris-2 paris 1s 0 5 false}]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestProgressLine(t *testing.T) {
	a := &result.Snapshot{Planned: 10, Errors: 1, Second: result.Second{People: 4, Received: 96, Lost: 4, Bytes: 1e6, Frozen: 1, Watched: 5, Generator: 100 * time.Millisecond}}
	b := &result.Snapshot{Planned: 20, Second: result.Second{People: 20, Received: 100, Bytes: 1e6, Watched: 15, Generator: 150 * time.Millisecond}}
	a.Delay.Add(10 * time.Millisecond)
	b.Delay.AddN(30*time.Millisecond, 3)
	want := "  12 s  24/30        16.0  2.00%           30        30  1/20                 0.25   0.50  1 failed to join"
	if got := progressLine(12*time.Second, []*result.Snapshot{a, b}, "0.50"); got != want {
		t.Errorf("\n%s, want\n%s", got, want)
	}
}

func TestSpreadKeepsTheRegions(t *testing.T) {
	s, err := Parse("a.yaml", []byte("regions: [{name: a, people: 9, screens: 1}, {name: voter}, {name: b, people: 1}]"))
	if err != nil {
		t.Fatal(err)
	}
	s.Cores = 6
	if s.Spread(3, 2, 4); s.Cores != 0 {
		t.Errorf("Cores is %d after Spread, want 0", s.Cores)
	}
	got := ""
	for _, r := range s.Regions {
		got += fmt.Sprintf("%s %d people %d cameras %d microphones %d screens, ", r.Name, r.People, r.Cameras, r.Microphones, r.Screens)
	}
	want := "a 4 people 2 cameras 1 microphones 0 screens, voter 0 people 0 cameras 0 microphones 0 screens, b 3 people 1 cameras 1 microphones 0 screens, "
	if got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// A scenario's rejoin interval applies to the whole run, whereas a plan's applies to each participant.
func TestPlansOfRegionsAddUpToTheScenario(t *testing.T) {
	s, err := Parse("a.yaml", []byte("{return: 2s, page: 7s, regions: [{name: a, people: 3, microphones: 3}, {name: b, people: 2, microphones: 1}]}"))
	if err != nil {
		t.Fatal(err)
	}
	a, b := s.planOf(s.Regions[0], Target{URL: "ws://a"}), s.planOf(s.Regions[1], Target{URL: "ws://b"})
	if a.Return != 10*time.Second || a.Page != 7*time.Second {
		t.Errorf("Return is %v, and Page is %v", a.Return, a.Page)
	}
	if b.Groups[0].URL = ""; len(a.Remote) != 1 || !reflect.DeepEqual(a.Remote, b.Groups) {
		t.Errorf("a expects %+v, but b simulates %+v", a.Remote, b.Groups)
	}
}

func TestGoalsAboutRemovedMediaAreDropped(t *testing.T) {
	goals := []string{"joined>=100%", "loss<1%", "frozen<1%", "sound_gap.p95<1s"}
	for _, tc := range []struct {
		cameras, microphones int
		want                 []string
	}{
		{1, 1, goals}, {1, 0, goals[:3]}, {0, 1, []string{goals[0], goals[1], goals[3]}}, {0, 0, goals[:1]},
	} {
		s := Scenario{Goals: slices.Clone(goals), Regions: []Region{{Name: "a", People: 1}}}
		s.Spread(tc.cameras, tc.microphones, 5)
		if s.DropUnmeasurableGoals(); !slices.Equal(s.Goals, tc.want) {
			t.Errorf("%+v: got %q", tc, s.Goals)
		}
	}
}
