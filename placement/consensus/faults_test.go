package consensus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	meshpb "maille/proto/mesh"
)

// If the write that replaces the tail of a server's log fails, the server stores the entries on the next write.
func TestFollowerContinuesAfterFailedWrite(t *testing.T) {
	for _, inMemory := range []bool{true, false} {
		t.Run(fmt.Sprintf("memory=%v", inMemory), func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				var victim atomic.Value // name of the server that fails its next log write
				victim.Store("")
				c := newCluster(t, 3, func(cfg *Config) {
					if !inMemory {
						cfg.Dir = filepath.Join(dir, cfg.Name)
					}
					name := cfg.Name
					cfg.Disk = func(op string) error {
						if op == "log" && victim.CompareAndSwap(name, "") {
							return errors.New("no space left on device")
						}
						return nil
					}
				})
				defer c.close()
				c.bootstrap()
				old := c.leader()
				c.commit(old, "a")
				c.waitForRoom("a")
				c.net.Isolate(old.Name())
				for i := range 3 {
					ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
					if _, err := old.Apply(ctx, openRoom(fmt.Sprint("lost-", i))); err == nil {
						t.Error("committed without a quorum")
					}
					cancel()
				}
				var next *Consensus
				c.wait("another leader", time.Minute, func() bool {
					for _, s := range c.up {
						if s != old && s.IsLeader() {
							next = s
						}
					}
					return next != nil
				})
				c.commit(next, "b")
				victim.Store(old.Name())
				c.net.Rejoin(old.Name())
				c.waitForRoom("b")
				if victim.Load() != "" {
					t.Error("no write failed")
				}
				if old.Failed() != nil || old.State().Room("lost-0") != nil {
					t.Errorf("failed: %v, uncommitted room: %v", old.Failed(), old.State().Room("lost-0"))
				}
			})
		})
	}
}

func logEntries(first, last, term uint64) (logs []*raft.Log) {
	for i := first; i <= last; i++ {
		logs = append(logs, &raft.Log{Index: i, Term: term, Type: raft.LogNoop, Data: []byte{byte(i)}})
	}
	return logs
}

func addSnapshot(t *testing.T, f *files, index, term uint64) {
	t.Helper()
	sink, err := f.snapshots.Create(raft.SnapshotVersionMax, index, term, raft.Configuration{}, 1, nil)
	must(t, err)
	must(t, sink.Close())
}

// The store must not be considered damaged on restart after any of these scenarios.
func TestHealthyStoreIsKept(t *testing.T) {
	cases := []struct {
		name        string
		change      func(t *testing.T, f *files, dir string)
		first, last uint64 // expected log range after restart
	}{
		{"snapshot installed", func(t *testing.T, f *files, _ string) {
			addSnapshot(t, f, 200, 3)
			must(t, f.store.DeleteRange(101, 110))
		}, 0, 0},
		{"snapshot installed below the end of the log", func(t *testing.T, f *files, _ string) {
			addSnapshot(t, f, 105, 3)
			must(t, f.store.DeleteRange(101, 110))
		}, 0, 0},
		{"snapshot installed, stopped before the log was deleted", func(t *testing.T, f *files, _ string) {
			addSnapshot(t, f, 200, 3)
		}, 0, 0},
		{"snapshot of another log, stopped before the log was deleted", func(t *testing.T, f *files, _ string) {
			addSnapshot(t, f, 105, 3)
		}, 0, 0},
		{"snapshot installed, log not deleted, new entries", func(t *testing.T, f *files, _ string) {
			addSnapshot(t, f, 200, 3)
			must(t, f.store.StoreLogs(logEntries(201, 203, 3)))
		}, 201, 203},
		{"snapshot installed by the version at ec44f06", func(t *testing.T, f *files, _ string) {
			addSnapshot(t, f, 200, 3)
			must(t, f.store.backend.(*boltStore).DeleteRange(101, 110))
			f.store.progress.setIndex(100)
		}, 0, 0},
		{"own snapshot", func(t *testing.T, f *files, _ string) {
			addSnapshot(t, f, 105, 2)
			must(t, f.store.DeleteRange(101, 103))
		}, 104, 110},
		{"end replaced, power cut", func(t *testing.T, f *files, dir string) {
			written, err := os.ReadFile(filepath.Join(dir, progressFile))
			must(t, err)
			f.store.progress.sync = func() (err error) {
				written, err = os.ReadFile(filepath.Join(dir, progressFile))
				return err
			}
			must(t, f.store.DeleteRange(108, 110))
			must(t, f.store.StoreLogs(logEntries(108, 108, 3)))
			// Simulate the loss of data that was written without fsync.
			must(t, os.WriteFile(filepath.Join(dir, progressFile), written, 0o600))
		}, 101, 108},
		{"end deleted, not replaced", func(t *testing.T, f *files, _ string) {
			must(t, f.store.DeleteRange(108, 110))
		}, 101, 110},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			cfg := Config{Name: "n1", Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
			f, err := openFiles(cfg)
			must(t, err)
			must(t, f.store.SetUint64([]byte(keyTerm), 2))
			must(t, f.store.StoreLogs(logEntries(101, 110, 2)))
			addSnapshot(t, f, 100, 2)
			tc.change(t, f, cfg.Dir)
			must(t, f.close())
			g, err := openFiles(cfg)
			must(t, err)
			defer g.close()
			if g.damaged || g.incarnation != f.incarnation {
				t.Fatal("declared damaged")
			}
			first, err := g.store.FirstIndex()
			must(t, err)
			last, err := g.store.LastIndex()
			must(t, err)
			if first != tc.first || last != tc.last {
				t.Errorf("log from %d to %d, want %d to %d", first, last, tc.first, tc.last)
			}
		})
	}
}

// corruptLastEntry flips a bit in the newest entry of a server's log, which Raft reads before it replicates the next one.
func corruptLastEntry(t *testing.T, c *Consensus) {
	t.Helper()
	var l raft.Log
	if err := c.store.backend.GetLog(c.raft.LastIndex(), &l); err != nil {
		t.Fatal(err)
	}
	l.Data = bytes.Clone(l.Data)
	l.Data[0] ^= 1
	if err := c.store.backend.StoreLog(&l); err != nil {
		t.Fatal(err)
	}
}

// A leader that reads a corrupt entry during replication shuts Raft down completely, and the other servers elect a new
// leader.
func TestRaftStopsAfterCorruptReadDuringReplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		defer c.close()
		c.bootstrap()
		l := c.leader()
		c.commit(l, "a")
		time.Sleep(5 * time.Second) // let all followers catch up
		corruptLastEntry(t, l)
		l.Apply(t.Context(), openRoom("b")) // may or may not take effect
		select {
		case <-l.raftDown:
		case <-time.After(time.Minute):
			t.Fatal("Raft still runs after a minute")
		}
		if l.Failed() == nil || l.IsLeader() || l.Quorum() {
			t.Errorf("failed: %v, leads: %v, quorum: %v", l.Failed(), l.IsLeader(), l.Quorum())
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		delete(c.up, l.Name())
		c.commit(c.leader(), "c")
	})
}

// Close does not leak goroutines that are waiting for a committed command to be applied.
func TestNoOperationOutlivesItsServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var first sync.Once // the first command is slow to apply, so the others queue
		c := newCluster(t, 1, func(cfg *Config) {
			cfg.OnApply = func(*meshpb.Command) { first.Do(func() { time.Sleep(time.Second) }) }
		})
		defer c.close()
		c.bootstrap()
		leader := c.leader()
		// At shutdown Raft applies each queued command with probability 1/2, so 30 commands ensure that some remain
		// unapplied.
		for i := range 30 {
			go func() { _, _ = leader.Apply(t.Context(), openRoom(fmt.Sprint(i))) }()
			synctest.Wait()
		}
		if err := leader.Close(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if n := len(leader.inFlight); n > 0 {
			t.Errorf("%d operations still wait", n)
		}
	})
}

// A follower catches up within a second after an outage of any length.
func TestServerCatchesUpQuickly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		defer c.close()
		c.bootstrap()
		leader := c.leader()
		away := c.names[0]
		if away == leader.Name() {
			away = c.names[1]
		}
		for _, d := range []time.Duration{12 * time.Second, 25 * time.Second, 3 * time.Minute} {
			c.up[away].layer.setIsolated(true)
			room := d.String()
			c.commit(leader, room)
			time.Sleep(d)
			c.up[away].layer.setIsolated(false)
			if took := c.wait("the room", time.Minute, func() bool { return c.up[away].State().Room(room) != nil }); took > time.Second {
				t.Errorf("after %v away, it has the room in %v", d, took)
			}
		}
	})
}
