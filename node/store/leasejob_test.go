package store_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/cluster/clustertest"
	"maille/node/store"
	"maille/node/store/storetest"
)

// jobs runs one job on three nodes. The leader a is unwilling, so that a partition of b or c leaves the quorum intact.
type jobs struct {
	t   *testing.T
	net *clustertest.Network
	dir string

	mu         sync.Mutex // guards the fields below
	running    map[string]bool
	stopDelay  time.Duration
	reconciled map[string]time.Time
}

func newJobs(t *testing.T) *jobs {
	j := &jobs{
		t: t, net: storetest.Network(t), dir: t.TempDir(),
		running: map[string]bool{}, reconciled: map[string]time.Time{},
	}
	j.start("a")
	return j
}

func (j *jobs) with(fn func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	fn()
}

func (j *jobs) start(name string) (crash func()) {
	n := j.net.Add(name)
	s := storetest.Open(j.t, n, j.dir)
	lease := store.NewLeases(s, jobKind).For("report")
	n.Start()
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		lease.Keep(ctx, store.Job{
			Willing: func() bool { return name != "a" },
			Run: func(ctx context.Context) {
				j.with(func() { j.running[name] = true })
				<-ctx.Done()
				var delay time.Duration
				j.with(func() { delay = j.stopDelay })
				time.Sleep(delay)
				j.with(func() { delete(j.running, name) })
			},
			Reconcile: func() { j.with(func() { j.reconciled[name] = time.Now() }) },
		})
	})
	crash = sync.OnceFunc(func() {
		j.net.Stop(name)
		_ = s.Close() // first, so that the journal does not get the release
		cancel()
		wg.Wait()
	})
	j.t.Cleanup(crash)
	return crash
}

func (j *jobs) links(change func(a, b string), node string) {
	for _, peer := range []string{"a", "b", "c"} {
		change(node, peer)
	}
}

func (j *jobs) expect(after time.Duration, want ...string) {
	j.t.Helper()
	time.Sleep(after)
	var got []string
	j.with(func() {
		for name := range j.running {
			got = append(got, name)
		}
	})
	slices.Sort(got)
	if !slices.Equal(got, want) {
		j.t.Fatalf("the job runs on %v, want %v", got, want)
	}
}

func TestReturningNodeDoesNotTakeAJob(t *testing.T) {
	for _, away := range []time.Duration{6 * time.Second, 15 * time.Second, 25 * time.Second, 10 * time.Minute} {
		for _, tt := range []struct {
			absent, keeper string
			quorum         bool
		}{{"b", "c", true}, {"c", "b", true}, {"b", "c", false}} {
			synctest.Test(t, func(t *testing.T) {
				j := newJobs(t)
				j.start("b")
				j.start("c")
				j.expect(10*time.Second, "b")
				j.net.SetQuorum(tt.quorum)
				j.links(j.net.Cut, tt.absent)
				j.expect(away, "b", "c")
				j.links(j.net.Heal, tt.absent)
				j.expect(2*time.Second, tt.keeper)
				j.expect(2*jobKind.Life, tt.keeper)
			})
		}
	}
}

func TestRestartedNodeDoesNotTakeAJobBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJobs(t)
		crash := j.start("b")
		j.start("c")
		j.expect(10*time.Second, "b")
		crash()
		j.expect(5*time.Second, "c")
		j.links(j.net.Cut, "b")
		j.start("b")
		j.expect(12*time.Second, "b", "c") // its disk names it as the holder
		j.links(j.net.Heal, "b")
		j.expect(2*time.Second, "c")
	})
}

func TestHolderReconcilesAfterTheLastEffectOfItsPredecessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJobs(t)
		j.start("b")
		j.start("c")
		j.expect(10*time.Second, "b")
		j.with(func() { j.stopDelay = 5 * time.Minute })
		j.links(j.net.Cut, "b")
		j.expect(10*time.Second, "b", "c")
		j.links(j.net.Heal, "b")
		j.expect(5*time.Minute-time.Second, "b", "c")
		j.expect(3*time.Second, "c")
		j.with(func() {
			j.stopDelay = 0
			if ago := time.Since(j.reconciled["c"]); ago > 2*time.Second {
				t.Errorf("the holder last reconciled %v ago", ago)
			}
		})
	})
}
