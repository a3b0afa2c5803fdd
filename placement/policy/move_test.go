package policy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

const sampleInterval = 2 * time.Second

// overloadScene has the saturated node a with two meetings, and the idle nodes b in its region and c nearby.
type overloadScene struct {
	view.Snapshot
	a, b, c  *view.Node
	meetings []Meeting
}

func roomOn(name string, nodes ...string) *meshpb.Room {
	return &meshpb.Room{Name: name, Epoch: 1, Settings: new(meshpb.RoomSettings), Serving: map[string]*meshpb.NodeList{"": {Nodes: nodes}}}
}

func newOverloadScene() *overloadScene {
	s := &overloadScene{Snapshot: view.Snapshot{Self: "a", At: time.Unix(0, 0), Nodes: []view.Node{
		{Name: "a", Region: "paris", Load: view.Load{CPUPool: 1, Cores: 1, Shedding: view.CPUShortage}},
		{Name: "b", Region: "paris", Load: view.Load{CPUPool: 2, Cores: 1, Participants: 1}},
		{Name: "c", Region: "lyon", Load: view.Load{CPUPool: 3, Cores: 1}},
	}}}
	s.RTT = map[[2]string]time.Duration{{"a", "c"}: 10 * time.Millisecond, {"b", "c"}: 10 * time.Millisecond}
	s.a, s.b, s.c = &s.Nodes[0], &s.Nodes[1], &s.Nodes[2]
	s.meetings = []Meeting{{Record: roomOn("small", "a"), Movable: 4, Streams: 45}, {Record: roomOn("large", "a"), Movable: 5, Streams: 55}}
	return s
}

func TestPlan(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*overloadScene)
		want   any
	}{
		"own region first": {func(*overloadScene) {}, "large to b"},
		"draining":         {func(s *overloadScene) { s.b.State = view.Draining }, "large to c"},
		"full":             {func(s *overloadScene) { s.b.Load.Memory = 0.9 }, "large to c"},
		"same machine":     {func(s *overloadScene) { s.b.Load.CPUPool = 1 }, "large to c"},
		"own bandwidth":    {func(s *overloadScene) { s.b.Load.CPUPool, s.a.Load.Shedding = 1, view.BandwidthShortage }, "large to b"},
		"little CPU":       {func(s *overloadScene) { s.b.Load.CPU = 0.1 }, "small to b"},
		"little bandwidth": {func(s *overloadScene) { s.b.Load.Bandwidth = 0.9e9 }, "small to b"},
		"recorded":         {func(s *overloadScene) { s.meetings[1].Fixed = 1 }, "small to b"},
		"Firefox":          {func(s *overloadScene) { s.meetings[1].Rejoining = 1 }, "small to b"},
		"provisional":      {func(s *overloadScene) { s.meetings[1].Record = nil }, "small to b"},
		"several":          {func(s *overloadScene) { s.meetings = append(s.meetings, Meeting{Streams: 200}) }, "large small to b"},
		"larger node":      {func(s *overloadScene) { s.meetings, s.b.Load.Cores = s.meetings[1:], 2 }, "large to b"},
		"too large":        {func(s *overloadScene) { s.meetings = s.meetings[1:] }, ErrNoMeeting},
		"mostly phones":    {func(s *overloadScene) { s.meetings[0].Fixed, s.meetings[1].Fixed = 4, 5 }, ErrNoMeeting},
		"one machine":      {func(s *overloadScene) { s.b.Load.CPUPool, s.c.Load.CPUPool = 1, 1 }, ErrNoCapacity},
		"all overloaded":   {func(s *overloadScene) { s.b.Load.Shedding, s.c.Load.CPU = view.BandwidthShortage, 0.8 }, ErrNoCapacity},
		"overseas":         {func(s *overloadScene) { s.b.State, s.RTT[view.Pair("a", "c")] = view.Left, time.Second/5 }, ErrNoCapacity},
		"older release":    {func(s *overloadScene) { s.c.Load = view.Load{} }, ErrMixedReleases},
		"already relayed": {func(s *overloadScene) {
			s.meetings[0].Record, s.meetings[1].Record = nil, roomOn("large", "a", "b")
			for _, name := range []string{"d", "e", "f"} {
				s.Nodes = append(s.Nodes, view.Node{Name: name, Region: "paris", Load: s.c.Load})
			}
		}, "large to b"},
		"allowed regions": {func(s *overloadScene) {
			s.b.State, s.meetings[1].Record.Settings.AllowedRegions = view.Draining, []string{"paris"}
		}, "small to c"},
	} {
		s, m := newOverloadScene(), new(Mover)
		tt.change(s)
		m.Observe(s.At, Sample{Interval: sampleInterval, Cores: 1, BitsOut: 1e9})
		m.Observe(s.At, Sample{Interval: moveDelay, Shortage: view.CPUShortage, Cores: 0.2})
		moves, err := m.Plan(s.At, s.Snapshot, s.meetings)
		var got any = err
		if err == nil {
			var words []string
			for _, move := range moves {
				for _, r := range move.Offer.Rooms {
					words = append(words, r.Name)
				}
				words = append(words, "to", move.To.Name)
			}
			got = strings.Join(words, " ")
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestJoinAvoidsASheddingNode(t *testing.T) {
	for name, tt := range map[string]struct {
		room   *meshpb.Room
		change func(*overloadScene)
		want   string
	}{
		"new room":      {nil, func(*overloadScene) {}, "b"},
		"running room":  {roomOn("r", "a"), func(*overloadScene) {}, "a"},
		"moved room":    {roomOn("r", "a", "c"), func(s *overloadScene) { s.b.State = view.Left }, "c"},
		"same machine":  {nil, func(s *overloadScene) { s.b.Load.CPUPool = 1 }, "c"},
		"one machine":   {roomOn("r", "c"), func(s *overloadScene) { s.b.Load.CPUPool, s.c.Load.CPUPool = 1, 1 }, "a"},
		"overseas":      {nil, func(s *overloadScene) { s.b.State, s.RTT = view.Left, nil }, "a"},
		"older release": {nil, func(s *overloadScene) { s.b.Load.CPUPool, s.c.Load.CPUPool = 0, 0 }, "a"},
	} {
		s := newOverloadScene()
		tt.change(s)
		if plan, err := Join(s.Snapshot, tt.room, Request{Room: "r", Region: "paris"}); err != nil || plan.Node != tt.want {
			t.Errorf("%s: got %q, %v, want %s", name, plan.Node, err, tt.want)
		}
	}
}

func TestOnlyLastingSheddingCounts(t *testing.T) {
	for _, tt := range []struct {
		samples         string // x is a sample with shedding
		advertised, due bool
	}{
		{strings.Repeat("...x", 50), false, false},
		{"xxxxxxx", true, false},
		{"xxxxxxxx", true, true},
		{"xxx.xxx.xxx", true, true},
		{"xxxxxxxxxxxx.", true, false},
		{"xx" + strings.Repeat(".", 44), true, false},
		{"xx" + strings.Repeat(".", 45), false, false},
	} {
		m, now, advertised := new(Mover), time.Unix(0, 0), false
		for _, c := range tt.samples {
			s := Sample{Interval: sampleInterval}
			if now = now.Add(s.Interval); c == 'x' {
				s.Shortage = view.CPUShortage
			}
			advertised = m.Observe(now, s) != view.NoShortage
		}
		if advertised != tt.advertised || m.Due() != tt.due {
			t.Errorf("%s: advertised %t, due %t", tt.samples, advertised, m.Due())
		}
	}
}

func TestClosedRoomsAreForgotten(t *testing.T) {
	m, now := new(Mover), time.Unix(0, 0)
	m.Sent(now, []*meshpb.OfferedRoom{{Name: "open", Epoch: 1}, {Name: "reopened", Epoch: 2}})
	m.Prune(now.Add(time.Hour), func(name string) *meshpb.Room { return roomOn(name) })
	if _, kept := m.histories[roomInstance{"open", 1}]; !kept || len(m.histories) != 1 {
		t.Errorf("remembers %v", m.histories)
	}
}

// The worst case is a search that fails for every pair of a meeting and a node.
func BenchmarkPlan(b *testing.B) {
	s := newOverloadScene()
	s.b.Load.CPU = 0.75
	for i := range 50 {
		n := view.Node{Name: fmt.Sprint("d", 100+i), Region: "lyon", Load: s.c.Load}
		s.Nodes, s.RTT[view.Pair("a", n.Name)] = append(s.Nodes, n), time.Millisecond
	}
	for meetings := slices.Repeat(s.meetings, 250); b.Loop(); {
		if _, err := new(Mover).Plan(s.At, s.Snapshot, meetings); err == nil {
			b.Fatal("found a move")
		}
	}
}
