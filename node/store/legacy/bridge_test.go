package legacy

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster"
	"maille/node/cluster/clustertest"
	"maille/node/store"
	"maille/node/store/journal"
	"maille/node/store/storetest"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type testNode struct {
	*clustertest.Node
	store  *store.Store
	bridge *Bridge
	rules  *store.Table[*wrapperspb.StringValue]
}

// fixture is a cluster that uses store format 1.
type fixture struct {
	*clustertest.Network
	t     *testing.T
	dir   string
	nodes map[string]*testNode
}

func run(t *testing.T, test func(*testing.T, *fixture), names ...string) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, dir: t.TempDir(), Network: clustertest.New(t), nodes: make(map[string]*testNode)}
		defer func() {
			for name := range f.nodes {
				f.stop(name)
			}
		}()
		for _, name := range names {
			f.start(name)
		}
		test(t, f)
	})
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// open returns a node that has no links yet.
func (f *fixture) open(name string) *testNode {
	n, dir := &testNode{Node: f.Add(name)}, filepath.Join(f.dir, name)
	f.must(os.MkdirAll(dir, 0o700))
	n.store = storetest.Open(f.t, n.Node, dir)
	var err error
	n.bridge, err = Open(Config{Cluster: n.Cluster, Raft: n, Store: n.store, Dir: dir, Member: true, RollbackWindow: time.Hour, Log: slog.New(slog.DiscardHandler)})
	f.must(err)
	n.rules = store.NewTable[*wrapperspb.StringValue](n.store, store.Kind{Prefix: "rule/", MaxEntries: 5000, MaxBytes: 64 << 20, Life: store.Forever}, nil)
	f.nodes[name] = n
	return n
}

func (f *fixture) start(name string) *testNode {
	n := f.open(name)
	n.bridge.Start()
	n.Start()
	return n
}

func (f *fixture) stop(name string) {
	f.must(f.nodes[name].bridge.Close())
	f.must(f.nodes[name].store.Close())
	f.Stop(name)
	delete(f.nodes, name)
}

func (f *fixture) switchFormat(importers ...string) {
	f.Apply(&meshpb.Command{Body: &meshpb.Command_SetFormat{SetFormat: &meshpb.SetFormat{Format: 2, Importers: importers}}})
}

// expect checks that every running node reads want for the given ID. An empty want means that the entry must not exist.
func (f *fixture) expect(id, want string) {
	f.t.Helper()
	time.Sleep(5 * time.Second)
	for name, n := range f.nodes {
		if got, _ := n.rules.Get(id); got.GetValue() != want {
			f.t.Errorf("%s reads %s = %q, want %q", name, id, got.GetValue(), want)
		}
	}
}

// oldNode is a fake node that speaks the format 1 protocol and records what it receives.
type oldNode struct {
	channel *cluster.Channel

	mu       sync.Mutex
	entries  map[string]*meshpb.Entry
	receipts map[string]int64
}

func (f *fixture) startOld(name string) *oldNode {
	o, n := &oldNode{entries: make(map[string]*meshpb.Entry), receipts: make(map[string]int64)}, f.Add(name)
	o.channel = n.Cluster.OpenChannel(cluster.ChannelConfig{
		Name: "shared",
		Encode: func(_, key string) []byte {
			b, _ := proto.Marshal(&meshpb.LegacyMessage{Entries: []*meshpb.Entry{o.get(key)}})
			return b
		},
		Receive: func(_ string, msg []byte) {
			m := new(meshpb.LegacyMessage)
			f.must(proto.Unmarshal(msg, m))
			o.mu.Lock()
			defer o.mu.Unlock()
			for _, e := range m.Entries {
				o.entries[e.Key] = e
			}
			for _, r := range m.Receipts {
				o.receipts[r.Key] = r.Version
			}
		},
	})
	n.Start()
	return o
}

func (o *oldNode) get(key string) *meshpb.Entry {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.entries[key]
}

func (o *oldNode) put(e *meshpb.Entry) {
	o.mu.Lock()
	o.entries[e.Key] = e
	o.mu.Unlock()
	o.channel.Broadcast(e.Key)
}

func TestMixedClusterSharesEntries(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.must(f.nodes["a"].rules.Commit(t.Context(), "before", wrapperspb.String("1")))
		f.Cut("old", "b")
		old := f.startOld("old")
		f.must(f.nodes["b"].rules.Commit(t.Context(), "after", wrapperspb.String("2")))
		value, _ := proto.Marshal(wrapperspb.String("3"))
		old.put(&meshpb.Entry{Key: "rule/theirs", Value: value, Version: 7, Node: "old", ExpiresMs: time.Now().Add(time.Hour).UnixMilli()})
		f.expect("theirs", "3")
		if old.get("rule/before") == nil || old.get("rule/after") == nil {
			t.Error("the old node lacks an entry")
		}
		if old.mu.Lock(); old.receipts["rule/theirs"] != 7 {
			t.Errorf("receipts: %v", old.receipts)
		}
		old.mu.Unlock()
		if f.nodes["a"].State().Entry("rule/before") != nil {
			t.Error("Raft has an entry in format 1")
		}
	}, "a", "b")
}

func TestOldNodesGetHeartbeats(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		old := f.startOld("old")
		recordings := store.NewTable[*meshpb.Recording](f.nodes["a"].store, store.Kind{Prefix: "egress/", MaxEntries: 9, MaxBytes: 1 << 20, Life: time.Hour}, nil)
		lastBeat := func(status livekit.EgressStatus) time.Duration {
			info, _ := proto.Marshal(&livekit.EgressInfo{Status: status})
			f.must(recordings.Put("EG_1", &meshpb.Recording{Node: "a", Info: info, BeatNs: time.Now().UnixNano()}))
			time.Sleep(time.Minute)
			rec := new(meshpb.Recording)
			f.must(proto.Unmarshal(old.get("egress/EG_1").GetValue(), rec))
			return time.Since(time.Unix(0, rec.BeatNs))
		}
		if age := lastBeat(livekit.EgressStatus_EGRESS_ACTIVE); age > time.Second {
			t.Errorf("the heartbeat of a running recording is %v old", age)
		}
		if age := lastBeat(livekit.EgressStatus_EGRESS_COMPLETE); age < time.Minute {
			t.Errorf("an ended recording had a heartbeat %v ago", age)
		}
	}, "a")
}

func TestMigrationImportsEverythingOnce(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		const count = 1000 // 10 MB, more than a format 1 link could carry in one burst
		for i := range count {
			f.must(f.nodes["b"].rules.Put(fmt.Sprint(i), wrapperspb.String(strings.Repeat("x", 10_000))))
		}
		f.nodes["b"].bridge.Put("webhook/b/run/1", []byte("event"), time.Hour)
		time.Sleep(time.Second)
		f.stop("b")
		b := f.start("b")
		if time.Sleep(time.Hour - time.Second); b.bridge.ReadyFormat() != 1 {
			t.Error("ready before the end of the rollback window")
		}
		if time.Sleep(time.Second); b.bridge.ReadyFormat() != 2 {
			t.Error("not ready after the rollback window")
		}
		b.bridge.Put("webhook/b/run/2", []byte("event"), time.Hour)
		commits := f.Commits()
		f.switchFormat("a", "b", "c")
		f.must(f.nodes["c"].rules.CommitDelete(t.Context(), "999"))
		for range 100 {
			time.Sleep(50 * time.Millisecond)
			if n := f.nodes["c"].store.Usage()[0].Entries; n != count-1 {
				t.Fatalf("%d rules during the import", n)
			}
		}
		imported := 0
		for e := range b.State().Entries() {
			if !e.Deleted {
				imported++
			}
		}
		if imported != count-1 || b.State().Imports("c") || f.Commits()-commits > 80 {
			t.Errorf("%d entries imported with %d commands", imported, f.Commits()-commits)
		}
		f.stop("b")
		if _, err := journal.Open(filepath.Join(f.dir, "b", "shared.db"), []string{"1"}, nil); err == nil {
			t.Error("a release of format 1 would still start")
		}
		if b = f.start("b"); b.bridge.Active() || len(b.bridge.List("")) > 0 || len(b.rules.List("")) != count-1 {
			t.Errorf("after a restart shared.db has %d entries, and the table %d", len(b.bridge.List("")), len(b.rules.List("")))
		}
	}, "a", "b", "c")
}

func TestInterruptedImportResumes(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.must(f.nodes["a"].rules.Commit(t.Context(), "pin", wrapperspb.String("1234")))
		f.switchFormat("a")
		f.SetQuorum(false)
		time.Sleep(time.Second)
		f.stop("a")
		a := f.start("a")
		f.expect("pin", "1234")
		f.SetQuorum(true)
		if f.expect("pin", "1234"); a.State().Entry("rule/pin") == nil {
			t.Error("not imported")
		}
	}, "a")
}

func TestRemovedNodeBringsNothingBack(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.must(f.nodes["a"].rules.Commit(t.Context(), "pin", wrapperspb.String("1234")))
		f.expect("pin", "1234")
		f.stop("b")
		f.must(f.nodes["a"].rules.CommitDelete(t.Context(), "pin"))
		f.switchFormat("a")
		time.Sleep(8 * 24 * time.Hour)
		f.start("b")
		f.expect("pin", "")
	}, "a", "b")
}
