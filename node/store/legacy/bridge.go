package legacy

import (
	"context"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/store"
	"maille/node/store/journal"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// Format markers of shared.db. Releases that use store format 1 refuse to start if the file is marked as migrated.
const (
	fileInUse    = "1"
	fileMigrated = "2"
)

// Config configures a Bridge.
type Config struct {
	Cluster *cluster.Cluster
	Raft    cluster.Log
	Store   *store.Store
	Dir     string // the data directory
	// Member is true if the node already belonged to a cluster when it started. Such a node keeps the cluster at format
	// 1 for RollbackWindow. A new node does not, because it has no older release to roll back to.
	Member         bool
	RollbackWindow time.Duration
	Faults         *fault.Monitor
	Log            *slog.Logger
}

// Bridge replicates the entries of a Store while the cluster uses store format 1. It is safe for concurrent use.
type Bridge struct {
	cfg     Config
	opened  time.Time
	file    *journal.Journal
	channel *cluster.Channel
	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	mu           sync.Mutex // guards the fields below
	active       bool
	entries      map[string]*meshpb.Entry
	bytes        int
	lastVersion  int64
	written      map[string]bool // keys that were last written by this process
	watchers     []watcher
	beforeImport []func()
}

type watcher struct {
	prefix string
	fn     func(key string)
}

// Open reads shared.db into the Store and diverts the Store's writes. Call it before anything reads the Store.
func Open(cfg Config) (*Bridge, error) {
	b := &Bridge{cfg: cfg, opened: time.Now(), entries: make(map[string]*meshpb.Entry), written: make(map[string]bool)}
	var err error
	b.file, err = openFile(cfg.Dir, b.remember)
	if err != nil {
		return nil, err
	}
	b.active = b.file.Format() == fileInUse
	b.ctx, b.cancel = context.WithCancel(context.Background())
	b.channel = cfg.Cluster.OpenChannel(cluster.ChannelConfig{Name: floodChannel, Up: b.sendAll, Encode: b.encode, Receive: b.receive})
	b.publish(slices.Collect(maps.Values(b.entries)))
	cfg.Store.Divert(b.divert)
	if !cfg.Member {
		cfg.Store.ExpectSwitch()
	}
	return b, nil
}

// openFile opens shared.db and passes each entry to visit.
func openFile(dir string, visit func(*meshpb.Entry)) (*journal.Journal, error) {
	return journal.Open(filepath.Join(dir, "shared.db"), []string{fileInUse, fileMigrated}, func(_ string, value []byte) error {
		e := new(meshpb.Entry)
		err := proto.Unmarshal(value, e)
		visit(e)
		return err
	})
}

// Start runs the Bridge in the background until the migration is complete or Close is called.
// The Bridge is part of the store for as long as it is Active, so a panic ends the process.
func (b *Bridge) Start() { fault.Critical(&b.wg, b.run) }

// closeTimeout is how long Close waits for the last entries to reach peers.
const closeTimeout = time.Second

// Close writes shared.db and closes it.
func (b *Bridge) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	b.channel.Flush(ctx)
	b.cancel()
	b.wg.Wait()
	return b.file.Close()
}

// ReadyFormat returns the newest store format that this node is ready to switch to.
func (b *Bridge) ReadyFormat() uint32 {
	if b.cfg.Member && b.Active() && time.Since(b.opened) < b.cfg.RollbackWindow {
		return 1
	}
	return state.Format
}

// Active reports whether the cluster still uses format 1, as far as this node knows.
func (b *Bridge) Active() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.active
}

// Watch calls fn after each change to an entry whose key starts with prefix.
func (b *Bridge) Watch(prefix string, fn func(key string)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.watchers = append(b.watchers, watcher{prefix, fn})
}

// BeforeImport registers fn to be called when the cluster has switched to format 2, while the Bridge is still Active.
func (b *Bridge) BeforeImport(fn func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.beforeImport = append(b.beforeImport, fn)
}

// Get returns the value of an entry, which must not be modified.
func (b *Bridge) Get(key string) ([]byte, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e := b.entries[key]; valid(e) {
		return e.Value, true
	}
	return nil, false
}

// List returns the entries whose keys start with prefix, in key order.
func (b *Bridge) List(prefix string) (out []*meshpb.Entry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key, e := range b.entries {
		if strings.HasPrefix(key, prefix) && valid(e) {
			out = append(out, e)
		}
	}
	slices.SortFunc(out, func(a, b *meshpb.Entry) int { return strings.Compare(a.Key, b.Key) })
	return out
}

// Put writes an entry that belongs to no table, such as a queued webhook. It does nothing if the Bridge is full or no
// longer Active.
func (b *Bridge) Put(key string, value []byte, life time.Duration) {
	now := time.Now()
	b.mu.Lock()
	b.lastVersion = max(b.lastVersion+1, now.UnixNano())
	e := &meshpb.Entry{Key: key, Value: value, Version: b.lastVersion, Node: b.cfg.Cluster.Self(), ExpiresMs: now.Add(life).UnixMilli()}
	fits := b.fits(e)
	b.mu.Unlock()
	if fits {
		b.divert(e)
	}
}

func valid(e *meshpb.Entry) bool {
	return e != nil && !e.Deleted && e.ExpiresMs > time.Now().UnixMilli()
}
