package store

import (
	"strings"
	"time"

	iradix "github.com/hashicorp/go-immutable-radix/v2"

	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// index holds the current entries of one Table. Store.mu guards it; its trees can be read after the lock is released.
type index struct {
	now        func() time.Time
	kind       Kind
	labelsOf   func(value []byte) []string // nil if the table has no labels
	unit       *fault.Unit                 // runs labelsOf and the watchers
	watchers   []func(id string)
	tally      *tally // nil unless the table is a RoomTable
	byKey      *iradix.Tree[*indexed]
	byLabel    *iradix.Tree[*indexed] // keys come from labelKey
	bytes      int
	earliestMs int64 // no entry expires before this time
}

type indexed struct {
	*meshpb.Entry
	labels []string
	owner  *roomUsage // nil unless the entry is in the index's tally
}

// labelKey joins a label and a key with a separator byte that never occurs in valid UTF-8.
func labelKey(label, key string) []byte { return []byte(label + "\xff" + key) }

func entrySize(e *meshpb.Entry) int { return len(e.GetKey()) + len(e.GetValue()) }

func (t *index) get(key string) *indexed {
	e, _ := t.byKey.Get([]byte(key))
	return e
}

// set replaces the entry for a key, and reports whether the entry changed.
func (t *index) set(key string, e *meshpb.Entry) bool {
	if e != nil && (e.Deleted || e.ExpiresMs <= t.now().UnixMilli()) {
		e = nil
	}
	old := t.get(key)
	if old == nil && e == nil || old != nil && e != nil && old.Version == e.Version && old.Node == e.Node {
		return false
	}
	if old != nil {
		t.bytes -= entrySize(old.Entry)
		if old.owner != nil {
			t.tally.add(old.owner, Amount{-1, -entrySize(old.Entry)})
		}
		t.byKey, _, _ = t.byKey.Delete([]byte(key))
		for _, label := range old.labels {
			t.byLabel, _, _ = t.byLabel.Delete(labelKey(label, key))
		}
	}
	if e != nil {
		next := &indexed{Entry: e}
		if t.labelsOf != nil {
			_ = t.unit.Do(func() { next.labels = t.labelsOf(e.Value) })
		}
		if t.tally != nil {
			var room string
			_ = t.unit.Do(func() { room = t.tally.roomOf(key, e.Value) })
			next.owner = t.tally.usageOf(room)
			t.tally.add(next.owner, Amount{1, entrySize(e)})
		}
		t.bytes, t.earliestMs = t.bytes+entrySize(e), min(t.earliestMs, e.ExpiresMs)
		t.byKey, _, _ = t.byKey.Insert([]byte(key), next)
		for _, label := range next.labels {
			t.byLabel, _, _ = t.byLabel.Insert(labelKey(label, key), next)
		}
	}
	return true
}

// exceeds reports whether adding e would exceed the quota multiplied by times. An existing entry can always be replaced
// by one of similar size, so that a full table never prevents ending a recording or revoking a key.
func (t *index) exceeds(e *meshpb.Entry, times int) bool {
	if e.Deleted {
		return false
	}
	if old := t.get(e.Key); old != nil {
		growth := entrySize(e) - entrySize(old.Entry)
		return growth > 0 && t.bytes+growth > 2*times*t.kind.MaxBytes
	}
	return t.byKey.Len() >= times*t.kind.MaxEntries || t.bytes+entrySize(e) > times*t.kind.MaxBytes
}

// collect returns a tree's unexpired entries whose keys start with prefix, in key order.
func (t *index) collect(tree *iradix.Tree[*indexed], prefix []byte) (out []*meshpb.Entry) {
	now := t.now().UnixMilli()
	tree.Root().WalkPrefix(prefix, func(_ []byte, e *indexed) bool {
		if e.ExpiresMs > now {
			out = append(out, e.Entry)
		}
		return false
	})
	return out
}

// addTable registers a kind and indexes the entries that are already known.
func (s *Store) addTable(kind Kind, labelsOf func([]byte) []string) *index {
	if scale := s.cfg.QuotaScale; scale > 1 && !kind.Operator {
		kind.MaxEntries, kind.MaxBytes = kind.MaxEntries*scale, int(min(int64(kind.MaxBytes)*int64(scale), Capacity))
	}
	t := &index{
		kind: kind, now: s.cfg.Cluster.AgreedNow, labelsOf: labelsOf, byKey: iradix.New[*indexed](),
		byLabel: iradix.New[*indexed](),
	}
	t.unit = s.cfg.Faults.Unit(fault.Service, nil, "table", kind.Prefix)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, other := range s.tables {
		if strings.HasPrefix(kind.Prefix, other.kind.Prefix) || strings.HasPrefix(other.kind.Prefix, kind.Prefix) {
			panic("store: the tables " + kind.Prefix + " and " + other.kind.Prefix + " overlap")
		}
	}
	s.tables = append(s.tables, t)
	add := func(key string) {
		if strings.HasPrefix(key, kind.Prefix) {
			t.set(key, s.current(key))
		}
	}
	for e := range s.base.EntriesUnder(kind.Prefix) {
		add(e.Key)
	}
	for key := range s.overlay {
		add(key)
	}
	return t
}

// Usage is how much of its quota a table uses.
type Usage struct {
	Kind
	Entries, Bytes int
}

// Usage returns the usage of all tables.
func (s *Store) Usage() (out []Usage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.tables {
		out = append(out, Usage{t.kind, t.byKey.Len(), t.bytes})
	}
	return out
}
