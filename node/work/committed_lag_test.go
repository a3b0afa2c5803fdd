package work_test

import (
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/cluster/clustertest"
	"maille/node/store"
	"maille/node/store/storetest"
	"maille/placement/state"
)

// laggingLog commits through the leader, but applies nothing while it is frozen, like a node that has just started.
type laggingLog struct {
	*clustertest.Node
	frozen atomic.Pointer[state.State]
}

func (l *laggingLog) State() *state.State {
	if frozen := l.frozen.Load(); frozen != nil {
		return frozen
	}
	return l.Node.State()
}

func TestCommittedJobIsNotTakenByANodeThatLags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &laggingLog{Node: storetest.Network(t).Add("a")}
		s, err := store.Open(store.Config{
			Cluster: log.Cluster, Raft: log, Path: filepath.Join(t.TempDir(), "a.db"), Faults: log.Faults, Log: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		s.Start()
		jobs := committedIn(t, log.Node, s)
		time.Sleep(time.Second)

		log.frozen.Store(log.State())
		if _, err := takeJob(t, jobs); err == nil {
			t.Error("the node has taken the job without knowing what was committed before")
		}
		log.frozen.Store(nil)
		if _, err := takeJob(t, jobs); err != nil {
			t.Errorf("after the node has caught up: %v", err)
		}
	})
}
