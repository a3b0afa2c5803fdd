package consensus

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// faultyDisk makes the writes of a store stall or fail.
type faultyDisk struct {
	stalled atomic.Pointer[chan struct{}]
	err     atomic.Pointer[error]
	delay   atomic.Int64
}

func (g *faultyDisk) disk(op string) error {
	time.Sleep(time.Duration(g.delay.Load()))
	if ch := g.stalled.Load(); ch != nil {
		<-*ch
	}
	if err := g.err.Load(); err != nil && op != "canary" {
		return *err
	}
	return nil
}

func (g *faultyDisk) stall() {
	ch := make(chan struct{})
	g.stalled.Store(&ch)
}

func (g *faultyDisk) release() {
	if ch := g.stalled.Swap(nil); ch != nil {
		close(*ch)
	}
}

func withFaultyDisks(t *testing.T, dir string, f func(t *testing.T, c *cluster, gates map[string]*faultyDisk)) {
	synctest.Test(t, func(t *testing.T) {
		gates := map[string]*faultyDisk{}
		c := newCluster(t, 3, onDisk(dir, func(cfg *Config) {
			g := &faultyDisk{}
			gates[cfg.Name] = g
			cfg.Disk = g.disk
		}))
		defer c.close()
		defer func() {
			for _, g := range gates {
				g.release()
			}
		}()
		c.bootstrap()
		c.commit(c.leader(), "a")
		f(t, c, gates)
	})
}

func TestLeaderSurvivesShortDiskStall(t *testing.T) {
	withFaultyDisks(t, t.TempDir(), func(t *testing.T, c *cluster, gates map[string]*faultyDisk) {
		l := c.leader()
		gates[l.Name()].stall()
		time.Sleep(time.Second)
		gates[l.Name()].release()
		time.Sleep(5 * time.Second)
		if c.leader() != l {
			t.Error("the leader changed after a stall of 1 s")
		}
		c.commit(l, "b")
	})
}

func TestLeaderWithStalledDiskIsReplaced(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	withFaultyDisks(t, t.TempDir(), func(t *testing.T, c *cluster, gates map[string]*faultyDisk) {
		l := c.leader()
		start := time.Now()
		gates[l.Name()].stall()
		if _, err := l.Apply(t.Context(), openRoom("b")); !errors.Is(err, ErrUncertain) {
			t.Errorf("apply on a stalled disk: %v, want ErrUncertain", err)
		}
		c.wait("commit elsewhere", time.Minute, func() bool {
			for _, s := range c.up {
				if s != l {
					if _, err := s.Apply(t.Context(), openRoom("c")); err == nil {
						return true
					}
				}
			}
			return false
		})
		t.Logf("commits again after %v", time.Since(start))
		time.Sleep(20 * time.Second)
		if l.Disk().Stalled < 20*time.Second || l.State().Room("a") == nil {
			t.Errorf("during the stall: %+v, room %v", l.Disk(), l.State().Room("a"))
		}
		gates[l.Name()].release()
		c.wait("Raft resumed", 10*time.Second, func() bool { return l.Quorum() && l.State().Room("c") != nil })
		if disk := l.Disk(); l.Failed() != nil || disk.Stalled != 0 || disk.Paused < 20*time.Second {
			t.Errorf("after the stall: %+v, failed: %v", disk, l.Failed())
		}
	})
}

func TestLeaderWithSlowDiskHandsOver(t *testing.T) {
	withFaultyDisks(t, t.TempDir(), func(t *testing.T, c *cluster, gates map[string]*faultyDisk) {
		l := c.leader()
		gates[l.Name()].delay.Store(int64(600 * time.Millisecond))
		time.Sleep(15 * time.Second)
		if c.leader() == l || !l.Disk().Slow {
			t.Errorf("it still leads; its disk: %+v", l.Disk())
		}
		gates[l.Name()].delay.Store(0)
		time.Sleep(time.Second)
	})
}

// A leader whose disk stalls for longer than isolateAfter loses leadership but remains a
// member. It may be re-elected if the other servers split their votes.
func TestLeaderReturnsAsFollowerAfterStall(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	kept := 0
	for range 20 {
		withFaultyDisks(t, t.TempDir(), func(t *testing.T, c *cluster, gates map[string]*faultyDisk) {
			l := c.leader()
			gates[l.Name()].stall()
			time.Sleep(4500 * time.Millisecond)
			gates[l.Name()].release()
			next := c.leader()
			if next == l {
				kept++
			}
			c.commit(next, "b")
			c.waitForRoom("b") // also waits for the server that stalled
			if err := l.Failed(); err != nil {
				t.Errorf("Raft was abandoned: %v", err)
			}
		})
	}
	if kept > 3 {
		t.Errorf("it kept the lead %d times of 20", kept)
	}
}

// Raft panics if it cannot save its term. The store must abandon Raft first, so that the process keeps running.
func TestFullDiskAbandonsRaftButNotTheProcess(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	withFaultyDisks(t, t.TempDir(), func(t *testing.T, c *cluster, gates map[string]*faultyDisk) {
		l := c.leader()
		full := error(syscall.ENOSPC)
		for name, g := range gates {
			if name != l.Name() {
				g.err.Store(&full)
			}
		}
		c.kill(l.Name())
		c.wait("abandoned Raft", 10*time.Second, func() bool {
			for _, s := range c.up {
				if errors.Is(s.Failed(), syscall.ENOSPC) {
					return true
				}
			}
			return false
		})
	})
}

func TestCorruptEntryIsNeverReturned(t *testing.T) {
	withFaultyDisks(t, t.TempDir(), func(t *testing.T, c *cluster, _ map[string]*faultyDisk) {
		l := c.leader()
		last := l.raft.LastIndex()
		bad := &raft.Log{Index: last, Term: 1, Data: []byte("other"), Extensions: []byte{1, 2, 3, 4}}
		if err := l.store.backend.StoreLog(bad); err != nil {
			t.Fatal(err)
		}
		done := make(chan struct{})
		go func() {
			defer close(done) // GetLog terminates the calling goroutine, which is normally one of Raft's
			l.store.GetLog(last, new(raft.Log))
			t.Error("a corrupt entry was returned")
		}()
		<-done
		if !errors.Is(l.Failed(), errCorrupt) {
			t.Errorf("failed: %v, want errCorrupt", l.Failed())
		}
	})
}
