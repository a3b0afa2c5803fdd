package store_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/cluster"
	"maille/node/cluster/clustertest"
	"maille/node/store"
	"maille/node/store/storetest"
)

var jobKind = store.LeaseKind{
	Kind:       store.Kind{Name: "jobs", Prefix: "job/", MaxEntries: 10, MaxBytes: 1 << 10, Life: time.Minute},
	Guard:      "job",
	Takeover:   cluster.Takeover{Stagger: time.Second},
	Candidates: (*cluster.Cluster).Nodes,
}

func openLease(t *testing.T, net *clustertest.Network, name string) *store.Lease {
	n := net.Add(name)
	s := storetest.Open(t, n, t.TempDir())
	t.Cleanup(func() { _ = s.Close() })
	defer n.Start()
	return store.NewLeases(s, jobKind).For("report")
}

func TestJobSurvivesItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := storetest.Network(t)
		var running, draining sync.Map
		for _, name := range []string{"a", "b", "c"} {
			lease := openLease(t, net, name)
			var wg sync.WaitGroup
			t.Cleanup(wg.Wait)
			wg.Go(func() {
				lease.Keep(t.Context(), store.Job{
					Willing: func() bool { _, drains := draining.Load(name); return !drains },
					Run: func(ctx context.Context) {
						running.Store(name, true)
						<-ctx.Done()
						running.Delete(name)
					},
				})
			})
		}
		expect := func(after time.Duration, want ...string) {
			t.Helper()
			time.Sleep(after)
			var got []string
			for name := range running.Range {
				got = append(got, name.(string))
			}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Fatalf("the job runs on %v, want %v", got, want)
			}
		}
		expect(3*jobKind.Life, "a")
		draining.Store("a", true)
		expect(5*time.Second, "b")
		draining.Delete("a")
		expect(5*time.Second, "b")
		net.Cut("a", "b")
		expect(5*time.Second, "b") // c still receives data from it
		net.Cut("b", "c")
		expect(5*time.Second, "a", "b")
		net.Heal("a", "b")
		net.Heal("b", "c")
		expect(5*time.Second, "a")
	})
}

func TestOneOfConcurrentClaimsWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := storetest.Network(t)
		leases := []*store.Lease{openLease(t, net, "a"), openLease(t, net, "b"), openLease(t, net, "c")}
		var winners atomic.Int32
		var wg sync.WaitGroup
		for _, lease := range leases {
			wg.Go(func() {
				claimed := lease.Claim(t.Context())
				if claimed {
					winners.Add(1)
				} else {
					lease.Release() // it must not free the winner's lease
				}
			})
		}
		wg.Wait()
		time.Sleep(time.Second)
		if winners.Load() != 1 || leases[0].Holder() == "" {
			t.Errorf("%d claims won, and the holder is %q", winners.Load(), leases[0].Holder())
		}
	})
}
