package store

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/store/journal"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// Config configures a Store.
type Config struct {
	Cluster *cluster.Cluster
	Raft    cluster.Log
	// Stored is the Raft state found on disk at startup (see consensus.Stored). The Store reads from it until Raft has
	// caught up after a restart, so that a revoked key does not become valid again in the meantime. It may be nil.
	Stored *state.State
	// Path is the path of the journal file that holds provisional entries.
	Path string
	// QuotaScale multiplies the quota of each table without Kind.Operator. 0 means 1.
	QuotaScale int
	// Faults recovers panics in the features' watchers and label functions. These run on every node for the same entry.
	Faults *fault.Monitor
	Log    *slog.Logger
}

// Store is one node's copy of the entries. It is safe for concurrent use.
type Store struct {
	cfg      Config
	journal  *journal.Journal
	channel  *cluster.Channel
	wake     chan struct{}   // capacity 1; signals that there may be entries to commit
	ctx      context.Context // canceled by Close
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	unwatch  func()
	locks    keyLock
	scrubDue atomic.Bool // see Scrub

	mu          sync.Mutex   // guards the fields below, and the contents of the tables
	base        *state.State // the Raft state, or Config.Stored until Raft has caught up
	live        *state.State // Raft's state
	overlay     map[string]*overlayEntry
	durable     map[string]*overlayEntry // the entries of overlay that are not shared, and so will reach Raft
	tables      []*index
	guards      map[string]int64 // the versions that this node has committed, which base may not have yet
	lastVersion int64            // the greatest version seen
	changed     chan struct{}    // closed and replaced after each change
}

// overlayEntry is an entry that this node knows about but that is not yet in its copy of the Raft state.
type overlayEntry struct {
	*meshpb.Entry
	// source is the node that announces the entry, possibly this node. It is empty if the entry was added by Learn.
	source      string
	provisional bool   // not yet committed by the source node
	index       uint64 // log index, if it is committed
	journaled   bool
	orphaned    bool // the source has lost its link since, and possibly its memory
}

// Open creates a Store and loads its journal. The Store can be read immediately, but replicates only after Start is
// called.
func Open(cfg Config) (*Store, error) {
	s := &Store{
		cfg: cfg, wake: make(chan struct{}, 1), overlay: make(map[string]*overlayEntry), changed: make(chan struct{}),
		base: cfg.Raft.State(), live: state.New(), unwatch: func() {}, guards: make(map[string]int64),
		durable: make(map[string]*overlayEntry),
	}
	if cfg.Stored != nil && cfg.Stored.Index() > s.base.Index() {
		s.base = cfg.Stored
	}
	for e := range s.base.Entries() {
		s.lastVersion = max(s.lastVersion, e.Version)
	}
	var err error
	s.journal, err = journal.Open(cfg.Path, []string{"2"}, func(_ string, value []byte) error {
		e := new(meshpb.Entry)
		err := proto.Unmarshal(value, e)
		s.overlay[e.Key] = &overlayEntry{Entry: e, source: cfg.Cluster.Self(), provisional: true, journaled: true}
		s.durable[e.Key] = s.overlay[e.Key]
		s.lastVersion = max(s.lastVersion, e.Version)
		return err
	})
	if err != nil {
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.channel = cfg.Cluster.OpenChannel(cluster.ChannelConfig{
		Name: channelName, Up: s.announceAll, Encode: s.encodeAnnouncement, Receive: s.receive,
	})
	cfg.Cluster.OnChange(func(string) { s.wakeCommitter() })
	return s, nil
}

// Start starts tracking the Raft state and committing provisional entries in the background, until Close is called.
func (s *Store) Start() {
	s.unwatch = s.cfg.Raft.Watch(func(*state.State) { s.follow() })
	fault.Critical(&s.wg, s.commitLoop)
	fault.Critical(&s.wg, s.expireLoop)
}

// closeTimeout is how long Close waits for the last entries to reach peers.
const closeTimeout = time.Second

// Close stops the Store. Provisional entries stay in the journal, and peers commit those that they have received.
func (s *Store) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	s.channel.Flush(ctx)
	s.cancel()
	s.unwatch()
	s.wg.Wait()
	return s.journal.Close()
}

// Format returns the store format of the cluster, as far as this node knows.
func (s *Store) Format() uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.base.Index() == 0 { // the first command sets it
		return state.Format
	}
	return s.base.Format()
}

// Pending returns how many entries this node has yet to commit.
func (s *Store) Pending() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.durable {
		if o.provisional && o.source == s.cfg.Cluster.Self() {
			n++
		}
	}
	return n
}

// update runs fn with mu held, then notifies the watchers of each changed key that fn passed to refresh.
func (s *Store) update(fn func(refresh func(key string))) {
	var calls []func()
	s.mu.Lock()
	fn(func(key string) {
		t := s.tableOf(key)
		if t == nil || !t.set(key, s.current(key)) {
			return
		}
		for _, watcher := range t.watchers {
			calls = append(calls, func() { _ = t.unit.Do(func() { watcher(strings.TrimPrefix(key, t.kind.Prefix)) }) })
		}
	})
	close(s.changed)
	s.changed = make(chan struct{})
	s.mu.Unlock()
	for _, call := range calls {
		call()
	}
}

// tableOf must be called with mu held.
func (s *Store) tableOf(key string) *index {
	for _, t := range s.tables {
		if strings.HasPrefix(key, t.kind.Prefix) {
			return t
		}
	}
	return nil
}

// current returns the newest known entry of a key, or nil. It must be called with mu held.
func (s *Store) current(key string) *meshpb.Entry {
	e := s.base.Entry(key)
	if o := s.overlay[key]; o != nil && state.Newer(o.Entry, e) {
		return o.Entry
	}
	return e
}

// Replayed reports whether reads show Raft's own state. After a restart, they first show what the disk had.
func (s *Store) Replayed() bool {
	s.follow()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.base == s.live
}

// follow updates the Store to the current Raft state.
func (s *Store) follow() {
	s.update(func(refresh func(string)) {
		before := s.base
		s.live = s.cfg.Raft.State()
		if s.cfg.Stored == nil || s.live.Index() >= s.cfg.Stored.Index() {
			s.base, s.cfg.Stored = s.live, nil
		}
		for key := range s.base.ChangedSince(before) {
			s.lastVersion = max(s.lastVersion, s.base.Entry(key).GetVersion())
			refresh(key)
		}
		if s.base != s.live {
			return
		}
		defer s.wakeCommitter()
		for key, o := range s.durable {
			if s.replicated(o) {
				s.removeOverlay(key)
				refresh(key)
			}
		}
	})
}

// replicated reports whether the Raft state contains o or has superseded it. It must be called with mu held.
func (s *Store) replicated(o *overlayEntry) bool {
	return !state.Newer(o.Entry, s.live.Entry(o.Key)) || o.index != 0 && o.index <= s.live.Index()
}

// addOverlay adds o unless a newer entry is known, and reports whether it did. It must be called with mu held.
func (s *Store) addOverlay(o *overlayEntry) bool {
	s.lastVersion = max(s.lastVersion, o.Version)
	if old := s.overlay[o.Key]; old != nil && !state.Newer(o.Entry, old.Entry) || s.replicated(o) {
		return false
	}
	s.removeOverlay(o.Key)
	s.overlay[o.Key] = o
	if shared := o.source != "" && !o.provisional && o.index == 0; !shared {
		s.durable[o.Key] = o
	}
	if o.provisional && o.source == s.cfg.Cluster.Self() {
		b, _ := proto.Marshal(o.Entry) // fails only for a key that is not UTF-8, which newEntry rejects
		s.journal.Put(o.Key, b)
		o.journaled = true
	}
	return true
}

// removeOverlay must be called with mu held.
func (s *Store) removeOverlay(key string) {
	if o := s.overlay[key]; o != nil && o.journaled {
		s.journal.Delete(key)
	}
	delete(s.overlay, key)
	delete(s.durable, key)
}
