package sizing

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"maille/bench/fasttest"
	_ "maille/bench/fixedseed"
	"maille/bench/load/capacity"
	"maille/placement/policy"
)

// inputs draws small machines, so that a few thousand users need several in a region.
var inputs = rapid.Custom(func(t *rapid.T) Input {
	in := Input{Assumptions: Defaults()}
	in.Machine = DefaultMachine(rapid.SampledFrom([]float64{1, 2, 4}).Draw(t, "cores"), rapid.SampledFrom([]float64{500, 10_000}).Draw(t, "mbit"))
	names := rapid.SampledFrom([]string{"ile-de-france", "corse", "guyane", "bretagne", "la-reunion", "berlin", "rome"})
	for _, name := range rapid.SliceOfNDistinct(names, 1, 7, rapid.ID).Draw(t, "regions") {
		in.Users = append(in.Users, Users{name, rapid.IntRange(1, 2500).Draw(t, "users")})
	}
	a := &in.Assumptions
	a.Layout = rapid.SampledFrom([]string{"speaker", "3x3", "4x4"}).Draw(t, "layout")
	a.AcrossRegionsPercent = rapid.SampledFrom([]float64{40, 0, 100}).Draw(t, "across")
	a.RecordedPercent = rapid.SampledFrom([]float64{0, 2}).Draw(t, "recorded")
	a.SpareNodes = float64(rapid.IntRange(1, 2).Draw(t, "spare"))
	return in
})

// forPlans checks a property of seeded inputs. A plan takes about 50 ms, so the default run tries fewer than rapid would.
func forPlans(t *testing.T, check func(in Input, seed int)) {
	for seed := range fasttest.IfFull(150, 12) {
		check(inputs.Example(seed), seed)
		if t.Failed() {
			t.Fatalf("seed %d: %+v", seed, inputs.Example(seed))
		}
	}
}

func mustPlan(t *testing.T, in Input) *Plan {
	t.Helper()
	p, err := New(in)
	if err != nil {
		t.Fatalf("%v: %+v", err, in)
	}
	return p
}

func TestMoreUsersNeverNeedFewerNodes(t *testing.T) {
	forPlans(t, func(in Input, seed int) {
		before := mustPlan(t, in)
		for i, more := range []int{5, 150} { // a small step changes all the random meetings, but hardly the demand
			in.Users[(seed+i)%len(in.Users)].Count += more
			after := mustPlan(t, in)
			for j, r := range after.Regions {
				if r.Nodes < before.Regions[j].Nodes {
					t.Errorf("%s: %d nodes, and %d with more users", r.Name, before.Regions[j].Nodes, r.Nodes)
				}
			}
			before = after
		}
	})
}

// The check does not use the plan's simulation of a failure. It places every participant alone on the remaining nodes.
func TestPlanSurvivesTheLossOfAnyNode(t *testing.T) {
	forPlans(t, func(in Input, _ int) {
		plan, p := mustPlan(t, in), newPlanner(in)
		if plan.Total.LoadAfterFailure > policy.FullUtilisation || len(plan.Raft.Voters) < quorumNodes {
			t.Errorf("a load of %.2f after a failure, with the voters %v", plan.Total.LoadAfterFailure, plan.Raft.Voters)
		}
		for i, r := range plan.Regions { // a region's nodes are alike
			if p.regions[i].nodes = r.Nodes - int(in.Assumptions.SpareNodes); p.regions[i].nodes < 1 {
				t.Fatalf("%s has %d nodes", r.Name, r.Nodes)
			}
		}
		c := newCluster(p.regions, in.Machine, &in.Assumptions)
		if n := c.servedElsewhere(c.open(in.Assumptions.peakMeetings(p.participants))); n > 0 {
			t.Errorf("%d participants leave their region", n)
		}
		for i, n := range c.nodes {
			if c.utilisation(i) >= sheddingUtilisation {
				t.Errorf("%s has a load of %.2f", n.name, c.utilisation(i))
			}
		}
	})
}

func TestVotersSpanRegions(t *testing.T) {
	forPlans(t, func(in Input, _ int) {
		p := mustPlan(t, in)
		for _, voters := range [][]string{p.Raft.Voters, p.Raft.VotersByName} {
			regions := make(map[string]bool)
			for _, name := range voters {
				regions[name[:strings.LastIndex(name, "-")]] = true
			}
			if len(regions) != min(len(p.Regions), policy.MaxVoters) {
				t.Errorf("voters %v", voters)
			}
		}
		lose := slices.ContainsFunc(p.Regions, func(r Region) bool { return r.IfLost == nil || !r.IfLost.Quorum })
		if lose != (len(p.Regions) < 3) {
			t.Errorf("%d regions: the loss of one takes the quorum: %v", len(p.Regions), lose)
		}
	})
}

// Without a margin in the estimate, the simulation finds full nodes.
func TestSimulationAddsNodes(t *testing.T) {
	in := Input{Users: []Users{{"a", 5000}, {"b", 5000}}, Machine: DefaultMachine(1, 1000), Assumptions: Defaults()}
	p := newPlanner(in)
	p.regions[0].nodes, p.regions[1].nodes = 7, 7
	if err := p.simulate(estimateDemand(&in.Assumptions, in.Machine, true)); err != nil {
		t.Fatal(err)
	}
	if total := p.plan().Total; total.Nodes <= 14 || total.LoadAfterFailure > policy.FullUtilisation || total.LoadAfterFailure <= total.Load {
		t.Errorf("%+v", total)
	}
}

// The simulation scores other regions only if they could win.
func TestFullRegionSpillsIntoAnother(t *testing.T) {
	c := testCluster(Defaults(), DefaultMachine(1, 1000), 1, 1)
	meetings := c.open(slices.Repeat([][]int{{0, 0}}, 100))
	if c.servedElsewhere(meetings) == 0 || !near(c.utilisation(0), policy.FullUtilisation, 0.02) {
		t.Errorf("loads of %.2f and %.2f", c.utilisation(0), c.utilisation(1))
	}
}

func BenchmarkFrance(b *testing.B) {
	for b.Loop() {
		if _, err := New(Input{Users: France(200_000), Machine: DefaultMachine(0, DefaultBandwidthMbit), Assumptions: Defaults()}); err != nil {
			b.Fatal(err)
		}
	}
}

func TestFrance(t *testing.T) {
	in := Input{Users: France(10_001), Machine: DefaultMachine(0, DefaultBandwidthMbit), Assumptions: Defaults()}
	p := mustPlan(t, in)
	if p.Total.Users != 10_001 || p.Total.Nodes != 36 || !near(p.Total.ToRegionsMbit, p.Total.FromRegionsMbit, 1e-4) {
		t.Errorf("%+v", p.Total)
	}
	// By name, the first five regions vote, and Corse is among them.
	if r := p.Raft; !slices.Contains(r.Voters, "ile-de-france-1") || slices.Contains(r.Voters, "corse-1") || !slices.Contains(r.VotersByName, "corse-1") {
		t.Errorf("%+v", r)
	}
	overseas := Input{Users: []Users{{"guyane", 9000}, {"lille", 1}, {"lyon", 1}, {"nantes", 1}, {"paris", 1}, {"rouen", 1}}, Machine: in.Machine, Assumptions: in.Assumptions}
	overseas.Assumptions.PeakPercent = 1
	if r := mustPlan(t, overseas).Raft; slices.Contains(slices.Concat(r.Voters, r.VotersByName), "guyane-1") {
		t.Errorf("the leader would take a remote region's vote away: %+v", r)
	}
	for _, r := range p.Regions {
		if want := []Move{{"ile-de-france", r.Participants}}; r.Name == "guyane" && !slices.Equal(r.IfLost.MovedTo, want) {
			t.Errorf("Guyane's participants move to %v, want %v", r.IfLost.MovedTo, want)
		}
	}
	slices.Reverse(in.Users)
	if !reflect.DeepEqual(mustPlan(t, in), p) {
		t.Error("the order of the regions changes the plan")
	}
}

func TestLosingTheLargeRegionOverloadsTheSmallOne(t *testing.T) {
	p := mustPlan(t, Input{Users: []Users{{"large", 10_000}, {"small", 100}, {"witness", 0}}, Machine: DefaultMachine(2, 1000), Assumptions: Defaults()})
	if large, small := p.Regions[0].IfLost, p.Regions[1].IfLost; !large.Overloaded || small.Overloaded || !large.Quorum || p.Regions[2].Nodes != 1 {
		t.Errorf("without the large one %+v, without the small one %+v", large, small)
	}
}

// The expected sizes are the requirements in docs/subtitles.md and docs/minutes.md.
func TestTown(t *testing.T) {
	for _, users := range []int{30, 300} {
		in := Input{Users: []Users{{"town", users}}, Machine: DefaultMachine(0, 1000), Assumptions: Defaults(), OneServer: true}
		plain := mustPlan(t, in)
		in.Assumptions.SubtitlesPercent, in.Assumptions.Minutes = 10, true
		p := mustPlan(t, in)
		if plain.Machine.Cores != 2 || plain.Total.MemoryGB > 2 || plain.Total.Participants < 30 {
			t.Errorf("%d users: %v cores, %+v", users, plain.Machine.Cores, plain.Total)
		}
		if s := p.Total; s.Nodes != 1 || !near(s.CoresInUse-plain.Total.CoresInUse, 2, 0.01) || s.Load > 0.7 || s.MemoryGB != 8 || s.DiskGB < 25 {
			t.Errorf("%d users with minutes: %v cores, %+v", users, p.Machine.Cores, s)
		}
	}
}

func TestMeasuredMachine(t *testing.T) {
	search := func(participants int, cores float64) *capacity.Report {
		step := capacity.Step{Participants: participants, Mbit: 1.7 * float64(participants), ServerCores: cores, Quality: capacity.Quality{Height: 360}}
		return &capacity.Report{Participants: participants, Meetings: participants / 4, Steps: []capacity.Step{{Participants: 4}, step, {Participants: 9999}}}
	}
	for name, tc := range map[string]struct {
		report                  *capacity.Report
		cores, wantCores, speed float64
	}{
		"the reference":      {search(104, 0.4), 0, 0.4, 1},
		"extrapolated":       {search(208, 0.4), 8, 8, 2},
		"without metrics":    {search(520, 0), 4, 4, 0.5},
		"with unknown cores": {report: search(520, 0)},
		"failed":             {report: &capacity.Report{Steps: []capacity.Step{{Participants: 4}}}, cores: 4},
	} {
		m, err := MeasuredMachine(tc.report, tc.cores, 1000)
		if (err != nil) != (tc.speed == 0) || m.Cores != tc.wantCores || !near(m.Speed, tc.speed, 0.02) {
			t.Errorf("%s: %+v, %v", name, m, err)
		}
	}
}

func TestRefusedInput(t *testing.T) {
	for want, change := range map[string]func(*Input){
		"--peak-percent must be between": func(in *Input) { in.Assumptions.PeakPercent = math.NaN() },
		"--spare-nodes must be a whole":  func(in *Input) { in.Assumptions.SpareNodes = 0.5 },
		"--layout must be one of":        func(in *Input) { in.Assumptions.Layout = "2x2" },
		"--subtitles-percent 10":         func(in *Input) { in.Assumptions.Minutes = true },
		"--cores must be":                func(in *Input) { in.Machine.Cores = -1 },
		"no region has users":            func(in *Input) { in.Users[0].Count = 0 },
		"at most 500000":                 func(in *Input) { in.Users[0].Count = maxUsers },
		"more than the 256 nodes":        func(in *Input) { in.Machine.Cores = 0.01 },
		"a single region":                func(in *Input) { in.Users, in.OneServer = France(300), true },
		"one server needs":               func(in *Input) { in.Machine.BandwidthMbit, in.OneServer = 100, true },
	} {
		in := Input{Users: []Users{{"paris", 3000}}, Machine: DefaultMachine(0, 1000), Assumptions: Defaults()}
		change(&in)
		if _, err := New(in); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want it to say %q", err, want)
		}
	}
	for _, text := range []string{"", "1", "5-3", "4=0", "4=x", "4=NaN", "2-9999", "4,"} {
		if new(Sizes).Set(text) == nil {
			t.Errorf("the sizes %q are accepted", text)
		}
	}
}

// An assumption without a flag could be neither seen nor changed. The command adds those of the sizes and the minutes.
func TestEveryAssumptionHasAFlag(t *testing.T) {
	a := Defaults()
	if flags, fields := len(a.Numbers())+len(a.Choices())+2, reflect.TypeOf(a).NumField(); flags != fields {
		t.Errorf("%d flags for %d fields", flags, fields)
	}
}
