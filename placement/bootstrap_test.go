package placement

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
)

// Two of four nodes initially cannot see each other in gossip, so each of them could bootstrap a three-node cluster.
// Only one does, and the other nodes join it.
func TestSingleBootstrapWithPartialGossipViews(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 1))
		ms := func(n int) time.Duration { return time.Duration(rng.IntN(n)) * time.Millisecond }
		synctest.Test(t, func(t *testing.T) {
			m := &mesh{t: t, net: sim.New(seed), nodes: map[string]*node{}, gone: map[string]time.Time{}}
			defer m.close()
			m.unseen = map[[2]string]bool{{"m1", "l1"}: true, {"l1", "m1"}: seed%2 == 0}
			var hosts []*sim.Host
			for i, name := range []string{"p1", "r1", "m1", "l1"} {
				hosts = append(hosts, m.net.Host(name, name[:1], fmt.Sprintf("10.0.0.%d", i+1)))
				for _, h := range hosts[:i] {
					m.net.Path(h.Name(), name, sim.Path{Delay: ms(60)})
				}
			}
			for _, h := range hosts {
				m.start(h.Name(), h, 3)
			}
			time.Sleep(10 * time.Second)
			m.mu.Lock()
			m.unseen = nil
			m.mu.Unlock()
			m.leader(4, 3)
			if n := m.started.Load(); n != 1 {
				t.Errorf("%d nodes started a cluster", n)
			}
		})
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// A node honours its promise to bootstrap with one specific node until the promise expires.
func TestPromiseIsKept(t *testing.T) {
	var p promise
	now := time.Unix(1000, 0)
	for _, step := range []struct {
		after   time.Duration
		starter string
		want    string
	}{
		{0, "", ""},
		{0, "a", "a"},
		{promiseTTL - time.Second, "b", "a"},
		{0, "a", "a"},
		{promiseTTL - time.Second, "b", "a"},
		{time.Second, "b", "b"},
		{0, "a", "b"},
	} {
		now = now.Add(step.after)
		if got := p.request(step.starter, now); got != step.want {
			t.Errorf("%q at %v: %q, want %q", step.starter, now, got, step.want)
		}
	}
}
