package store_test

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster/clustertest"
	"maille/node/store"
	"maille/node/store/storetest"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type text = *wrapperspb.StringValue

var notes = store.Kind{Name: "notes", Prefix: "note/", MaxEntries: 100, MaxBytes: 1 << 20, Life: store.Forever, Relay: true}

type node struct {
	*clustertest.Node
	store *store.Store
	notes *store.Table[text]
}

type fixture struct {
	*clustertest.Network
	t     *testing.T
	dir   string
	nodes map[string]*node
}

func run(t *testing.T, test func(*testing.T, *fixture), names ...string) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, dir: t.TempDir(), Network: storetest.Network(t), nodes: make(map[string]*node)}
		for _, name := range names {
			f.start(name)
		}
		test(t, f)
		for name := range f.nodes {
			f.crash(name)
		}
	})
}

func (f *fixture) start(name string) *node {
	n := &node{Node: f.Add(name)}
	n.store = storetest.Open(f.t, n.Node, f.dir)
	n.notes = store.NewTable(n.store, notes, func(m text) []string { return strings.Fields(m.Value) })
	n.Start()
	f.nodes[name] = n
	return n
}

func (f *fixture) crash(name string) {
	f.Stop(name)
	if err := f.nodes[name].store.Close(); err != nil {
		f.t.Error(err)
	}
	delete(f.nodes, name)
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// expect checks that every running node reads want for the given ID. An empty want means that the entry must not exist.
func (f *fixture) expect(id, want string) {
	f.t.Helper()
	time.Sleep(100 * time.Millisecond)
	for name, n := range f.nodes {
		if got, _ := n.notes.Get(id); got.GetValue() != want {
			f.t.Errorf("%s reads %s = %q, want %q", name, id, got.GetValue(), want)
		}
	}
}

func TestCommitNeedsQuorumAndPutDoesNot(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		a, b := f.nodes["a"], f.nodes["b"]
		f.SetQuorum(false)
		if err := b.notes.Commit(t.Context(), "config", wrapperspb.String("x")); status.Code(err) != codes.Unavailable {
			t.Errorf("commit without a quorum: %v", err)
		}
		f.must(b.notes.Put("work", wrapperspb.String("started")))
		f.expect("work", "started")
		f.must(a.notes.Put("work", wrapperspb.String("stopped")))
		f.expect("work", "stopped")
		f.start("d")
		f.expect("work", "stopped")
		if a.State().Entry("note/work") != nil {
			t.Fatal("committed without a quorum")
		}
		f.SetQuorum(true)
		time.Sleep(2 * time.Second)
		f.expect("work", "stopped")
		f.expect("config", "")
		if b.State().Entry("note/work").GetNode() != "a" || a.store.Pending()+b.store.Pending() != 0 {
			t.Errorf("Raft has %v, with %d pending", b.State().Entry("note/work"), a.store.Pending()+b.store.Pending())
		}
	}, "a", "b", "c")
}

func TestProvisionalEntrySurvivesItsWriter(t *testing.T) {
	t.Run("in its journal", func(t *testing.T) {
		run(t, func(t *testing.T, f *fixture) {
			f.SetQuorum(false)
			f.must(f.nodes["a"].notes.Put("work", wrapperspb.String("started")))
			f.crash("a")
			a := f.start("a")
			f.expect("work", "started")
			f.SetQuorum(true)
			if !a.notes.AwaitCommit(t.Context(), "work") || a.State().Entry("note/work") == nil {
				t.Error("not committed")
			}
			f.crash("a")
			if n := f.start("a").store.Pending(); n != 0 {
				t.Errorf("%d entries are still in the journal", n)
			}
		}, "a")
	})
	t.Run("on a peer that is not first in the succession", func(t *testing.T) {
		run(t, func(t *testing.T, f *fixture) {
			f.SetQuorum(false)
			f.Cut("a", "c")
			f.must(f.nodes["c"].notes.Put("work", wrapperspb.String("started")))
			time.Sleep(time.Second)
			f.crash("c")
			f.SetQuorum(true)
			time.Sleep(5 * time.Second)
			f.expect("work", "started")
		}, "a", "b", "c")
	})
}

func TestDeletedEntryStaysDeleted(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.must(f.nodes["c"].notes.Commit(t.Context(), "pin", wrapperspb.String("1234")))
		f.expect("pin", "1234")
		f.crash("c")
		f.must(f.nodes["a"].notes.CommitDelete(t.Context(), "pin"))
		time.Sleep(8 * 24 * time.Hour)
		if e := f.nodes["a"].State().Entry("note/pin"); e != nil {
			t.Errorf("the tombstone has not expired: %v", e)
		}
		f.start("c")
		f.expect("pin", "")
	}, "a", "b", "c")
}

// The Raft log determines the order of configuration changes, even if an earlier writer's clock is far ahead and this
// node has not seen that write.
func TestCommitOverridesFutureVersion(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		done := make(chan error)
		go func() { done <- f.nodes["b"].notes.Commit(t.Context(), "pin", wrapperspb.String("new")) }()
		synctest.Wait()
		later := time.Now().Add(time.Hour)
		f.Apply(&meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: &meshpb.WriteEntries{
			Entries: []*meshpb.Entry{{Key: "note/pin", Version: later.UnixNano(), Node: "z", ExpiresMs: later.UnixMilli()}},
		}}})
		f.must(<-done)
		f.expect("pin", "new")
	}, "a", "b")
}

func TestNodeWithoutRaftHearsOfCommits(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.Cut("a", "c") // a is the leader
		f.must(f.nodes["b"].notes.Commit(t.Context(), "key", wrapperspb.String("revoked")))
		f.expect("key", "revoked")
	}, "a", "b", "c")
}

func TestRestartedNodeReadsItsWholeLog(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.must(f.nodes["a"].notes.Commit(t.Context(), "key", wrapperspb.String("revoked")))
		f.SetQuorum(false)
		b := f.Add("b") // its Raft state is empty
		s, err := store.Open(store.Config{
			Cluster: b.Cluster, Raft: b, Stored: f.nodes["a"].State(), Path: filepath.Join(f.dir, "b.db"), Log: slog.New(slog.DiscardHandler),
		})
		f.must(err)
		s.Start()
		f.nodes["b"] = &node{b, s, store.NewTable[text](s, notes, nil)}
		b.Start()
		f.expect("key", "revoked")
		f.SetQuorum(true)
		f.Apply(&meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: &meshpb.WriteEntries{
			Entries: []*meshpb.Entry{{Key: "note/key", Deleted: true}}, Overwrite: true,
		}}})
		f.expect("key", "")
	}, "a")
}

func TestQuota(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		a := f.nodes["a"]
		other := store.NewTable[text](a.store, store.Kind{Name: "others", Prefix: "other/", MaxEntries: 1, MaxBytes: 100, Life: time.Hour}, nil)
		for i := range notes.MaxEntries {
			f.must(a.notes.PutFor(fmt.Sprint(i), wrapperspb.String("x"), time.Minute))
		}
		time.Sleep(time.Second)
		err := f.nodes["b"].notes.Commit(t.Context(), "more", wrapperspb.String("x"))
		if status.Code(err) != codes.ResourceExhausted || !strings.Contains(err.Error(), "notes") {
			t.Errorf("full table: %v", err)
		}
		f.must(a.notes.PutFor("0", wrapperspb.String("an update still fits"), time.Minute))
		if err := other.Put("large", wrapperspb.String(strings.Repeat("x", 100))); status.Code(err) != codes.ResourceExhausted {
			t.Errorf("entry beyond the byte quota: %v", err)
		}
		f.must(other.Put("small", wrapperspb.String("x")))
		if err := a.notes.Put("\xff", wrapperspb.String("x")); status.Code(err) != codes.InvalidArgument {
			t.Errorf("ID that is not UTF-8: %v", err)
		}
		time.Sleep(3 * time.Minute)
		f.must(a.notes.Put("more", wrapperspb.String("x")))
		time.Sleep(time.Second)
		if n := len(slices.Collect(a.State().Entries())); n != 2 {
			t.Errorf("Raft holds %d entries after the others expired, want 2", n)
		}
	}, "a", "b")
}

func TestLabelsAndWatchers(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		a, b := f.nodes["a"], f.nodes["b"]
		changes := make(chan string, 10)
		b.notes.Watch(func(id string) { changes <- id })
		for _, w := range [][2]string{{"1", "red round"}, {"2", "red"}, {"3", "reddish"}, {"1", "blue round"}} {
			f.must(a.notes.Put(w[0], wrapperspb.String(w[1])))
			time.Sleep(time.Second)
		}
		if rows := b.notes.Find("red"); len(rows) != 1 || rows[0].ID != "2" || b.notes.Count("round") != 1 || len(b.notes.List("")) != 3 {
			t.Errorf("red: %v; all: %v", rows, b.notes.List(""))
		}
		a.notes.Delete("2")
		f.expect("2", "")
		if b.notes.Count("red") != 0 || len(changes) != 5 {
			t.Errorf("%d are red after the deletion; %d notifications for 5 writes", b.notes.Count("red"), len(changes))
		}
	}, "a", "b")
}

func TestSharedEntryIsNeverCommitted(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		commits := f.Commits()
		f.must(f.nodes["a"].notes.Share("handover", wrapperspb.String("x")))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got, _ := f.nodes["b"].notes.Await(ctx, "handover"); got.GetValue() != "x" {
			t.Errorf("b reads %v", got)
		}
		f.crash("a")
		if time.Sleep(10 * time.Second); f.Commits() != commits {
			t.Error("it was committed")
		}
	}, "a", "b")
}

func TestSharedEntryOutlivesItsWriter(t *testing.T) {
	run(t, func(_ *testing.T, f *fixture) {
		f.must(f.nodes["a"].notes.Share("mute", wrapperspb.String("x")))
		f.expect("mute", "x")
		for _, name := range []string{"a", "b", "c"} {
			f.crash(name)
			time.Sleep(time.Second)
			f.start(name)
			f.expect("mute", "x")
		}
	}, "a", "b", "c")
}

func TestMessagesPerWriteAreLinear(t *testing.T) {
	for _, size := range []int{3, 30} {
		var names []string
		for i := range size {
			names = append(names, fmt.Sprint("node", i))
		}
		run(t, func(t *testing.T, f *fixture) {
			commits := f.Commits()
			f.must(f.nodes["node1"].notes.Put("work", wrapperspb.String("x")))
			time.Sleep(time.Minute)
			if sent := f.Messages("entries"); sent != size-1 || f.Commits() != commits+1 {
				t.Errorf("%d nodes: %d messages and %d commands for one write", size, sent, f.Commits()-commits)
			}
		}, names...)
	}
}
