package store

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Forever is the lifetime of configuration entries, which should never expire.
const Forever = 100 * 365 * 24 * time.Hour

// Kind describes a Table.
type Kind struct {
	// Name describes the entries in error messages, for example "SIP trunks".
	Name string
	// Prefix is prepended to the key of each entry. It is persisted, so it must not change. NewTable panics if it
	// overlaps with that of another table.
	Prefix string
	// MaxEntries and MaxBytes are the table's cluster-wide quota. Writing a new entry fails if it would exceed the
	// quota.
	MaxEntries, MaxBytes int
	// Advice tells operators how to free space, unless entries can only be left to expire.
	Advice string
	// Operator lets the table use operatorReserve.
	Operator bool
	// Relay makes peers pass shared entries on to nodes that connect later, if the writer may have failed.
	Relay bool
	// Reaches limits the nodes to which shared entries are sent, if it is not nil. It must not use the Store.
	Reaches func(id, node string) bool
	// Life is how long an entry lasts after its last write.
	Life time.Duration
}

// Table holds the entries of one Kind, by ID. Reads return copies. Errors are gRPC status errors.
type Table[M proto.Message] struct {
	store *Store
	index *index
}

// Row is an entry of a Table.
type Row[M proto.Message] struct {
	ID    string
	Value M
}

// NewTable registers a kind and returns its Table. If labels is not nil, it is called once for each version of an
// entry, and returns the labels under which Find looks the entry up. labels must not use the Store.
func NewTable[M proto.Message](s *Store, kind Kind, labels func(M) []string) *Table[M] {
	var labelsOf func([]byte) []string
	if labels != nil {
		labelsOf = func(value []byte) []string {
			if m, ok := decode[M](value); ok {
				return labels(m)
			}
			return nil
		}
	}
	return &Table[M]{s, s.addTable(kind, labelsOf)}
}

// NewEncodedTable is like NewTable, for entries that are too large to decode for their labels.
func NewEncodedTable[M proto.Message](s *Store, kind Kind, labels func(value []byte) []string) *Table[M] {
	return &Table[M]{s, s.addTable(kind, labels)}
}

func decode[M proto.Message](value []byte) (M, bool) {
	var none M
	m := none.ProtoReflect().Type().New().Interface().(M)
	if proto.Unmarshal(value, m) != nil {
		return none, false
	}
	return m, true
}

// Get returns an entry, or nil and false.
func (t *Table[M]) Get(id string) (m M, ok bool) {
	value, ok := t.Encoded(id)
	if !ok {
		return m, false
	}
	return decode[M](value)
}

// Encoded is like Get, for a caller that needs only part of a large entry. The result must not be modified.
func (t *Table[M]) Encoded(id string) (value []byte, ok bool) {
	t.store.mu.Lock()
	e := t.index.get(t.index.kind.Prefix + id)
	t.store.mu.Unlock()
	if e == nil || e.ExpiresMs <= t.index.now().UnixMilli() {
		return nil, false
	}
	return e.Value, true
}

// Await is like Get, but waits until the entry exists or ctx is done. Use it for an entry that another node may be
// writing.
func (t *Table[M]) Await(ctx context.Context, id string) (M, bool) {
	t.store.await(ctx, func() bool { return t.index.get(t.index.kind.Prefix+id) != nil })
	return t.Get(id)
}

// List returns the entries whose IDs start with prefix, sorted by ID.
func (t *Table[M]) List(prefix string) []Row[M] { return t.rows(t.entries(prefix)) }

// Find returns the entries with the given label, sorted by ID.
func (t *Table[M]) Find(label string) []Row[M] { return t.rows(t.labelled(label)) }

// Count returns how many entries have a label, without decoding them.
func (t *Table[M]) Count(label string) int { return len(t.labelled(label)) }

// CountUnder returns how many IDs start with prefix, without decoding their entries.
func (t *Table[M]) CountUnder(prefix string) int { return len(t.entries(prefix)) }

// Len returns the number of entries, including those that expired within the last minute.
func (t *Table[M]) Len() int {
	t.store.mu.Lock()
	defer t.store.mu.Unlock()
	return t.index.byKey.Len()
}

// Entries returns all entries with their versions, for Merge on another node. They must not be modified.
func (t *Table[M]) Entries() []*meshpb.Entry { return t.entries("") }

// EntriesOf is like Entries, for those of some IDs that exist.
func (t *Table[M]) EntriesOf(ids ...string) (out []*meshpb.Entry) {
	t.store.mu.Lock()
	defer t.store.mu.Unlock()
	for _, id := range ids {
		if e := t.index.get(t.index.kind.Prefix + id); e != nil {
			out = append(out, e.Entry)
		}
	}
	return out
}

func (t *Table[M]) entries(prefix string) []*meshpb.Entry {
	t.store.mu.Lock()
	tree := t.index.byKey
	t.store.mu.Unlock()
	return t.index.collect(tree, []byte(t.index.kind.Prefix+prefix))
}

func (t *Table[M]) labelled(label string) []*meshpb.Entry {
	t.store.mu.Lock()
	tree := t.index.byLabel
	t.store.mu.Unlock()
	return t.index.collect(tree, labelKey(label, ""))
}

func (t *Table[M]) rows(entries []*meshpb.Entry) (out []Row[M]) {
	for _, e := range entries {
		if m, ok := decode[M](e.Value); ok {
			out = append(out, Row[M]{strings.TrimPrefix(e.Key, t.index.kind.Prefix), m})
		}
	}
	return out
}

// Watch calls fn after an entry is written or deleted on any node, but not when it expires. fn may use the Store and
// must return quickly. Calls can be concurrent and changes can be coalesced, so fn must read the entry's current value.
func (t *Table[M]) Watch(fn func(id string)) {
	t.store.mu.Lock()
	defer t.store.mu.Unlock()
	t.index.watchers = append(t.index.watchers, fn)
}

// Commit writes an entry through Raft. Without a quorum it fails with Unavailable within 5 s.
func (t *Table[M]) Commit(ctx context.Context, id string, m M) error {
	return t.CommitFor(ctx, id, m, t.index.kind.Life)
}

// CommitFor is like Commit, but overrides the Kind's lifetime.
func (t *Table[M]) CommitFor(ctx context.Context, id string, m M, life time.Duration) error {
	e, err := t.entry(id, m, life)
	if err != nil {
		return err
	}
	return t.store.commitNow(ctx, e)
}

// CommitDelete deletes an entry through Raft, with the same guarantees as Commit.
func (t *Table[M]) CommitDelete(ctx context.Context, id string) error {
	e, err := t.store.newEntry(t.index, id, nil, tombstoneLife)
	if err != nil {
		return err
	}
	return t.store.commitNow(ctx, e)
}

// CommitErase is like CommitDelete, but each node then also removes all deleted entries from its Raft log and snapshots,
// even one that returns later.
func (t *Table[M]) CommitErase(ctx context.Context, id string) error {
	e, err := t.store.newEntry(t.index, id, nil, tombstoneLife)
	if err != nil {
		return err
	}
	entries := []*meshpb.Entry{t.store.scrubEntry(), e}
	_, err = t.store.commitLast(ctx, &meshpb.WriteEntries{Entries: entries, Overwrite: true})
	return err
}

// Put writes a provisional entry. It never blocks and needs no quorum.
func (t *Table[M]) Put(id string, m M) error { return t.PutFor(id, m, t.index.kind.Life) }

// PutFor is like Put, but overrides the Kind's lifetime.
func (t *Table[M]) PutFor(id string, m M, life time.Duration) error {
	e, err := t.entry(id, m, life)
	if err == nil {
		t.store.put(e, true)
	}
	return err
}

// Delete deletes an entry provisionally, with the same guarantees as Put.
func (t *Table[M]) Delete(id string) {
	if _, ok := t.Get(id); !ok {
		return
	}
	if e, err := t.store.newEntry(t.index, id, nil, tombstoneLife); err == nil { // cannot fail for the ID of an existing entry
		t.store.put(e, true)
	}
}

// AwaitCommit waits until an entry that this node wrote with Put is committed. It returns false if ctx is done first.
func (t *Table[M]) AwaitCommit(ctx context.Context, id string) bool {
	return t.store.await(ctx, func() bool {
		o := t.store.overlay[t.index.kind.Prefix+id]
		return o == nil || !o.provisional
	})
}

// Share sends an entry to the peers, which keep it in memory until it expires. Do not mix Share with the other write
// methods on one table.
func (t *Table[M]) Share(id string, m M) error {
	e, err := t.entry(id, m, t.index.kind.Life)
	if err == nil {
		t.store.put(e, false)
	}
	return err
}

// Unshare deletes a shared entry. A node that is unreachable for longer than tombstoneLife keeps it until it expires.
func (t *Table[M]) Unshare(id string) {
	if e, err := t.store.newEntry(t.index, id, nil, tombstoneLife); err == nil { // cannot fail for the ID of an existing entry
		t.store.put(e, false)
	}
}

// Merge takes the result of Entries on another node, and stores each entry that is newer than the local one as a
// provisional entry. It is intended for a node that is reachable neither through Raft nor through a link. Use it only
// on tables whose entries are never deleted.
func (t *Table[M]) Merge(entries []*meshpb.Entry) {
	for _, e := range entries {
		if !strings.HasPrefix(e.GetKey(), t.index.kind.Prefix) || len(e.Key) > maxKeySize || entrySize(e) > state.MaxEntrySize {
			continue
		}
		t.store.mu.Lock()
		adopt := state.Newer(e, t.store.current(e.Key)) && !t.index.exceeds(e, 2)
		t.store.mu.Unlock()
		if adopt {
			t.store.put(e, true)
		}
	}
}

func (t *Table[M]) entry(id string, m M, life time.Duration) (*meshpb.Entry, error) {
	value, err := proto.MarshalOptions{}.MarshalAppend([]byte{}, m)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "%s: %v", t.index.kind.Name, err)
	}
	return t.store.newEntry(t.index, id, value, life)
}

// Relabel computes the labels of all entries again. Call it when they depend on a setting that has changed.
func (t *Table[M]) Relabel() {
	t.store.mu.Lock()
	defer t.store.mu.Unlock()
	for _, e := range t.index.collect(t.index.byKey, nil) {
		t.index.set(e.Key, nil)
		t.index.set(e.Key, e)
	}
}
