package legacy

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster/clustertest"
	"maille/node/store"
	"maille/node/store/journal"
	"maille/node/store/storetest"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type testNode struct {
	*clustertest.Node
	store    *store.Store
	importer *Importer
	rules    *store.Table[*wrapperspb.StringValue]

	mu      sync.Mutex // guards adopted
	adopted []string   // event IDs
}

func (n *testNode) Adopt(e *meshpb.OutboxEvent) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.adopted = append(n.adopted, e.Id)
}

func (n *testNode) events() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.adopted)
}

// fixture is a stopped cluster whose Raft state has store format 1.
type fixture struct {
	*clustertest.Network
	t     *testing.T
	dir   string
	nodes map[string]*testNode
}

func run(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, dir: t.TempDir(), Network: clustertest.New(t), nodes: make(map[string]*testNode)}
		defer func() {
			for name := range f.nodes {
				f.stop(name)
			}
		}()
		test(t, f)
	})
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) path(name string) string {
	f.must(os.MkdirAll(filepath.Join(f.dir, name), 0o700))
	return filepath.Join(f.dir, name, "shared.db")
}

// write creates a node's shared.db with the given marker.
func (f *fixture) write(name, marker string, entries ...*meshpb.Entry) {
	file, err := journal.Open(f.path(name), []string{marker}, nil)
	f.must(err)
	for _, e := range entries {
		value, _ := proto.Marshal(e)
		file.Put(e.Key, value)
	}
	f.must(file.Close())
}

func entry(key string, version int64, value []byte) *meshpb.Entry {
	return &meshpb.Entry{Key: key, Value: value, Deleted: value == nil, Version: version, Node: "a", ExpiresMs: time.Now().Add(store.Forever).UnixMilli()}
}

func rule(id string, version int64, text string) *meshpb.Entry {
	value, _ := proto.Marshal(wrapperspb.String(text))
	return entry("rule/"+id, version, value)
}

func (f *fixture) start(name string) *testNode {
	n, dir := &testNode{Node: f.Add(name)}, filepath.Dir(f.path(name))
	n.store = storetest.Open(f.t, n.Node, dir)
	file, err := Load(dir, n.store)
	f.must(err)
	n.rules = store.NewTable[*wrapperspb.StringValue](n.store, store.Kind{Prefix: "rule/", MaxEntries: 5000, MaxBytes: 64 << 20, Life: store.Forever}, nil)
	n.importer = NewImporter(Config{File: file, Cluster: n.Cluster, Raft: n, Store: n.store, Outbox: n, Log: slog.New(slog.DiscardHandler)})
	f.nodes[name] = n
	n.importer.Start()
	n.Start()
	return n
}

func (f *fixture) stop(name string) {
	f.must(f.nodes[name].importer.Close())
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

func TestImportCommitsEverythingOnce(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		const count = 200 // 2 MB, or 8 commands
		secret := strings.Repeat("x", 10_000)
		var all []*meshpb.Entry
		for i := range count {
			all = append(all, rule(fmt.Sprint(i), 1, secret))
		}
		for _, name := range []string{"a", "b", "c"} {
			f.write(name, fileInUse, all...)
			f.start(name)
		}
		time.Sleep(time.Second)
		f.switchFormat("a", "b", "c")
		c := f.nodes["c"]
		f.must(c.rules.CommitDelete(t.Context(), "99"))
		for range 100 {
			if time.Sleep(50 * time.Millisecond); c.rules.Len() != count-1 {
				t.Fatalf("%d rules during the import", c.rules.Len())
			}
		}
		if n := len(slices.Collect(c.State().Entries())); n != count || len(c.State().Importers()) > 0 || f.Commits() > 15 {
			t.Errorf("%d entries imported with %d commands", n, f.Commits())
		}
		f.stop("b")
		content, err := os.ReadFile(f.path("b"))
		f.must(err)
		if file, err := read(f.path("b"), time.Now()); err != nil || !file.migrated || bytes.Contains(content, []byte(secret[:100])) {
			t.Errorf("shared.db was not emptied: %v", err)
		}
	})
}

func TestImportMergesTheFilesOfAllNodes(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.write("a", fileInUse, rule("changed", 1, "old"), rule("deleted", 1, "old"), rule("only a", 1, "a"))
		f.write("b", fileInUse, rule("changed", 2, "new"), entry("rule/deleted", 2, nil), rule("only b", 1, "b"))
		f.start("a")
		f.start("b")
		f.switchFormat("a", "b")
		for id, want := range map[string]string{"changed": "new", "deleted": "", "only a": "a", "only b": "b"} {
			f.expect(id, want)
		}
	})
}

// v1.4.0 marks the file before it imports it.
func TestInterruptedImportResumes(t *testing.T) {
	for _, marker := range []string{fileInUse, fileMigrated} {
		run(t, func(t *testing.T, f *fixture) {
			f.write("a", marker, rule("pin", 1, "1234"))
			f.start("a")
			f.switchFormat("a")
			f.SetQuorum(false)
			f.expect("pin", "1234")
			f.stop("a")
			a := f.start("a")
			f.expect("pin", "1234")
			f.SetQuorum(true)
			if f.expect("pin", "1234"); a.State().Entry("rule/pin") == nil {
				t.Errorf("a file with the marker %s was not imported", marker)
			}
		})
	}
}

func TestLateNodeBringsNothingDeletedBack(t *testing.T) {
	for name, importers := range map[string][]string{"member": {"a", "b"}, "removed": {"a"}} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, f *fixture) {
				f.write("a", fileInUse, rule("pin", 1, "1234"))
				f.write("b", fileInUse, rule("pin", 1, "1234"))
				a := f.start("a")
				f.switchFormat(importers...)
				f.expect("pin", "1234")
				f.must(a.rules.CommitDelete(t.Context(), "pin"))
				time.Sleep(23 * time.Hour)
				f.start("b")
				f.expect("pin", "")
			})
		})
	}
}

func TestNewDirectoryIsMarkedAsMigrated(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.start("a")
		f.stop("a")
		if file, err := journal.Open(f.path("a"), []string{fileInUse}, nil); err == nil {
			f.must(file.Close())
			t.Error("after a rollback, the node would use store format 1")
		}
	})
}

func TestWebhooksGoToTheirProducerUnlessItIsGone(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		event := func(node, id, body string) *meshpb.Entry {
			return entry("webhook/"+node+"/run/"+id, 1, fmt.Appendf(nil, `{"target":"t","room":"standup","id":%q,"at":1}`+"\n%s", id, body))
		}
		for _, name := range []string{"a", "b"} {
			f.write(name, fileInUse, event("a", "1", "{}"), event("a", "delivered", ""), event("b", "2", "{}"), event("gone", "3", "{}"))
			f.start(name)
		}
		f.switchFormat("a", "b", "gone")
		time.Sleep(2 * takeoverDelay)
		if a, b := f.nodes["a"].events(), f.nodes["b"].events(); !slices.Equal(a, []string{"1", "3"}) || !slices.Equal(b, []string{"2", "3"}) {
			t.Errorf("the outboxes have %v and %v", a, b)
		}
	})
}
