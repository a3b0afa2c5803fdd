package work_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/cluster/clustertest"
	"maille/node/store"
	"maille/node/store/storetest"
	"maille/node/work"
	transcribepb "maille/proto/transcribe"
)

type (
	committedJob  = *transcribepb.Job
	committedJobs = *work.Committed[committedJob]
)

const tenureTimeout = time.Minute

func openCommitted(t *testing.T, net *clustertest.Network, name string) committedJobs {
	n := net.Add(name)
	return committedIn(t, n, storetest.Open(t, n, t.TempDir()))
}

// committedIn starts the node, and closes s with the test.
func committedIn(t *testing.T, n *clustertest.Node, s *store.Store) committedJobs {
	t.Cleanup(func() { _ = s.Close() })
	defer n.Start()
	kind := store.Kind{Name: "jobs", Prefix: "job/", MaxEntries: 10, MaxBytes: 1 << 10, Life: time.Hour}
	return &work.Committed[committedJob]{
		Cluster: n.Cluster, Store: s, Table: store.NewTable[committedJob](s, kind, nil), Guard: "job", Timeout: tenureTimeout,
		Tenure: func(j committedJob) work.Tenure {
			claim := work.Claim{Term: j.VersionNs, Node: j.Node, Ended: j.State == transcribepb.Job_DONE}
			return work.Tenure{Claim: claim, Renewed: time.UnixMilli(j.ClaimedMs), Contested: j.Contested}
		},
		SetTenure: func(j committedJob, t work.Tenure) {
			j.VersionNs, j.Node, j.ClaimedMs, j.Contested = t.Term, t.Node, t.Renewed.UnixMilli(), t.Contested
		},
	}
}

func takeJob(t *testing.T, jobs committedJobs) (committedJob, error) {
	defer synctest.Wait()
	return jobs.Take(t.Context(), "report", func(j committedJob) (int64, error) {
		j.State = transcribepb.Job_WRITING
		return 7, nil
	})
}

// withHeldJob runs a test in which node a has taken a job.
func withHeldJob(t *testing.T, test func(t *testing.T, net *clustertest.Network, a, b committedJobs, held committedJob)) {
	synctest.Test(t, func(t *testing.T) {
		net := storetest.Network(t)
		b, _, a := openCommitted(t, net, "1b"), openCommitted(t, net, "2c"), openCommitted(t, net, "3a")
		time.Sleep(time.Second)
		held, err := takeJob(t, a)
		if err != nil || held.VersionNs != 7 || held.Node != "3a" || held.Contested {
			t.Fatalf("the first claim is %v: %v", held, err)
		}
		test(t, net, a, b, held)
	})
}

func TestCommittedJobChangesHands(t *testing.T) {
	for name, want := range map[string]struct{ taken, contested bool }{
		"held": {}, "renewed": {}, "expired": {true, true}, "cut off": {true, true}, "released": {taken: true}, "ended": {taken: true},
	} {
		t.Run(name, func(t *testing.T) {
			withHeldJob(t, func(t *testing.T, net *clustertest.Network, a, b committedJobs, held committedJob) {
				var err error
				switch name {
				case "renewed":
					time.Sleep(tenureTimeout / 2)
					err = a.Renew(t.Context(), "report", held)
					time.Sleep(tenureTimeout/2 + time.Second)
				case "expired":
					time.Sleep(tenureTimeout + time.Second)
				case "cut off":
					net.Cut("3a", "1b")
					net.Cut("3a", "2c")
					time.Sleep(tenureTimeout / 2)
				case "released":
					err = a.Release(t.Context(), "report", held)
				case "ended":
					err = a.Update(t.Context(), "report", held, func(j committedJob) { j.State = transcribepb.Job_DONE })
				}
				if synctest.Wait(); err != nil {
					t.Fatal(err)
				}
				next, err := takeJob(t, b)
				if !want.taken && !errors.Is(err, work.ErrClaimed) || want.taken && (next.GetVersionNs() != 8 || next.Contested != want.contested) {
					t.Fatalf("the second claim is %v: %v", next, err)
				}
				net.Heal("3a", "1b")
				net.Heal("3a", "2c")
				time.Sleep(time.Second)
				if err := a.Renew(t.Context(), "report", held); errors.Is(err, work.ErrClaimed) != want.taken {
					t.Errorf("the first owner's renewal: %v", err)
				}
			})
		})
	}
}

func TestCommittedJobIsFencedOnItsOwnNode(t *testing.T) {
	withHeldJob(t, func(t *testing.T, _ *clustertest.Network, a, _ committedJobs, held committedJob) {
		if next, err := takeJob(t, a); err != nil || next.Contested {
			t.Fatalf("the second claim is %v: %v", next, err)
		}
		if err := a.Release(t.Context(), "report", held); !errors.Is(err, work.ErrClaimed) {
			t.Errorf("a release in the earlier term: %v", err)
		}
	})
}

func TestCommittedJobNeedsAQuorum(t *testing.T) {
	withHeldJob(t, func(t *testing.T, net *clustertest.Network, a, _ committedJobs, held committedJob) {
		net.SetQuorum(false)
		if err := a.Renew(t.Context(), "report", held); err != nil {
			t.Errorf("a renewal that is not due: %v", err)
		}
		_, err := takeJob(t, a)
		if job, _ := a.Table.Get("report"); err == nil || job.VersionNs != held.VersionNs {
			t.Errorf("the job is %v: %v", job, err)
		}
	})
}
