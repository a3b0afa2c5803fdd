package estimate

import (
	"testing"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

func TestConvergesInFiveSessions(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates 40,000 sessions")
	}
	const networks, sessions = 100, 62
	for _, regions := range []map[string]point{three, thirteen} {
		for _, entry := range []string{"paris", "reunion", ""} {
			misplaced := 0
			for seed := range uint64(networks) {
				w := randomWorld(seed, regions)
				w.run(5, entry)
				misplaced += w.run(sessions, entry)
			}
			share := 100 - 100*float64(misplaced)/(networks*sessions)
			t.Logf("%d regions, entry %q: %.1f%% within 5 ms", len(regions), entry, share)
			if share < 95 {
				t.Fail()
			}
		}
	}
}

// One client in five has a slow access link.
func TestConvergesDespiteSlowClients(t *testing.T) {
	const networks, sessions = 100, 200
	misplaced := 0
	for seed := range uint64(networks) {
		w := randomWorld(seed, three)
		for i := range 5 + sessions {
			c := w.newClient()
			region, _ := w.join(c, "paris")
			extra := 2.0
			if w.rand.IntN(5) == 0 {
				extra = 80
			}
			w.measure(c, region, w.rtt[region]+extra*w.rand.Float64())
			if i >= 5 && w.excess(region) > 5 {
				misplaced++
			}
		}
	}
	share := 100 - 100*float64(misplaced)/(networks*sessions)
	t.Logf("%.1f%% within 5 ms", share)
	if share < 95 {
		t.Fail()
	}
}

func TestSingleUser(t *testing.T) {
	two := map[string]point{"paris": three["paris"], "reunion": three["reunion"]}
	w := newWorld(1, two, two["paris"], 10)
	expect := func(when string, regions ...string) {
		t.Helper()
		for i, want := range regions {
			if got, _ := w.session(1, "paris"); got != want {
				t.Fatalf("%s: session %d is in %s, want %s", when, i, got, want)
			}
		}
	}
	w.measure(1, "paris", 300)
	expect("after a bad first session", "reunion", "paris", "paris")
	for range 2 {
		w.measure(1, "paris", 300)
		expect("after a later bad session", "paris", "paris")
	}
	w.rtt = map[string]float64{"paris": 170, "reunion": 10}
	expect("after a route change", "paris", "paris", "reunion", "reunion")
}

// With geo-DNS, learning costs a few sessions in nearby regions, even if the samples expire between rechecks.
func TestExplorationIsBounded(t *testing.T) {
	const sessions = 10 * RecheckPeriod
	for access, limit := range map[float64]int{3: 0, 15: 14, 60: 14} {
		for _, pause := range []time.Duration{0, 24 * time.Hour} {
			w, trials := newWorld(1, thirteen, thirteen["paris"], access), 0
			for range sessions {
				region, why := w.session(w.newClient(), "paris")
				if w.excess(region) > 30 {
					t.Fatalf("a client %v ms from Paris was sent to %s", access, region)
				}
				if w.now = w.now.Add(pause); why == Exploring {
					trials++
				}
			}
			if trials > limit || pause == 0 && w.writes > sessions/5 {
				t.Errorf("%v ms, pause %v: %d trials and %d writes in %d sessions", access, pause, trials, w.writes, sessions)
			}
		}
	}
}

func TestUnansweredTrials(t *testing.T) {
	for pause, want := range map[time.Duration]int{0: 1, time.Minute: 4} {
		w, trials := newWorld(1, three, three["marseille"], 10), 0
		w.run(1, "paris")
		for range 150 {
			if _, why := w.join(w.newClient(), "paris"); why == Exploring {
				trials++
			}
			w.now = w.now.Add(pause)
		}
		if trials != want {
			t.Errorf("150 joins %v apart: %d trials, want %d", pause, trials, want)
		}
	}
}

func TestOneTrialAtATime(t *testing.T) {
	w := newWorld(1, thirteen, thirteen["marseille"], 10)
	w.run(1, "paris")
	for i := range 150 {
		if region, why := w.join(w.newClient(), "paris"); (why == Exploring) != (i == 0) {
			t.Fatalf("join %d: %s (%v)", i, region, why)
		}
	}
}

func TestTriesOnlyOpenRegionsAtKnownDistances(t *testing.T) {
	w := newWorld(1, three, three["marseille"], 10)
	w.run(1, "paris")
	if region, _ := w.read(0).Choose(Join{Entry: "paris", Open: []string{"paris", "reunion"}}); region != "paris" {
		t.Errorf("tried %s, with Marseille closed", region)
	}
	delete(w.view.RTT, view.Pair("paris", "marseille"))
	if region, _ := w.join(1, "paris"); region != "paris" {
		t.Errorf("tried %s, with Marseille at an unknown distance", region)
	}
}

func TestAdapts(t *testing.T) {
	for name, c := range map[string]struct {
		rtt    map[string]float64
		within int // sessions
	}{
		"the best region gets worse": {map[string]float64{"paris": 60, "marseille": 40, "reunion": 220}, 5},
		"another region gets better": {map[string]float64{"paris": 25, "marseille": 8, "reunion": 200}, RecheckPeriod},
		"the network moves overseas": {map[string]float64{"paris": 190, "marseille": 180, "reunion": 9}, 5},
	} {
		w := newWorld(1, three, three["paris"], 25)
		w.run(200, "paris")
		w.rtt = c.rtt
		w.run(c.within, "paris")
		if misplaced := w.run(RecheckPeriod, "paris"); misplaced > 1 {
			t.Errorf("%s: %d sessions are still misplaced", name, misplaced)
		}
	}
}

func TestEstimatesExpire(t *testing.T) {
	w := newWorld(1, three, three["reunion"], 10)
	w.run(10, "paris")
	for _, want := range []string{"reunion", "paris"} {
		w.now = w.now.Add(Life - time.Hour)
		if region, _ := w.join(1, "paris"); region != want {
			t.Errorf("chose %s, want %s", region, want)
		}
	}
}

func TestOneClientCannotMisplaceANetwork(t *testing.T) {
	for region := range three {
		for _, claimed := range []float64{0.1, 190, 900} {
			for before := range 8 {
				w := newWorld(1, three, three["marseille"], 12)
				w.run(before, "paris")
				for range 20 {
					w.measure(1, region, claimed)
				}
				for i := range 20 {
					if got, _ := w.session(w.newClient(), "paris"); got == "reunion" || i >= 5 && got != "marseille" {
						t.Errorf("%v ms claimed in %s after %d sessions: session %d is in %s", claimed, region, before, i, got)
						break
					}
				}
			}
		}
	}
}

func TestScatteredNetworkKeepsItsEntry(t *testing.T) {
	w := newWorld(1, three, three["paris"], 4)
	w.run(10, "paris")
	for i := range 20 {
		c, home := w.newClient(), []string{"reunion", "paris"}[i%2]
		region, _ := w.join(c, home)
		w.measure(c, region, 4+three[home].to(three[region]))
		if i > 0 && region != home {
			t.Errorf("session %d from %s is in %s", i, home, region)
		}
	}
}

func TestProxiesAndFailuresOverrideEstimates(t *testing.T) {
	for _, kind := range []meshpb.RTTSample_Kind{meshpb.RTTSample_INDIRECT, meshpb.RTTSample_FAILED} {
		w := newWorld(1, three, three["marseille"], 4)
		w.run(10, "paris")
		for _, c := range []Client{1, 1, 1, 2, 3} {
			w.report(c, "marseille", kind, 0)
			if region, _ := w.join(9, "paris"); (region == "paris") != (c == 3) {
				t.Errorf("%v for %d clients: chose %s", kind, c, region)
			}
		}
	}
}

func TestMove(t *testing.T) {
	for _, c := range []struct {
		home, from string
		rtt        float64
		want       string
	}{
		{"reunion", "paris", 190, "reunion"},
		{"reunion", "paris", 30, ""},
		{"reunion", "reunion", 400, ""},
		{"marseille", "paris", 400, ""},
	} {
		w := newWorld(1, three, three[c.home], 10)
		w.run(10, "paris")
		if got := w.read(1).Move(c.from, ms(c.rtt)); got != c.want {
			t.Errorf("%+v: moved to %q", c, got)
		}
	}
}
