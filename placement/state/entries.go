package state

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	iradix "github.com/hashicorp/go-immutable-radix/v2"
	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
)

// Format is the newest store format. Format 1 contains rooms and nodes, and format 2 adds key-value entries.
const Format = 2

const (
	// MaxEntrySize limits the combined size of one entry's key and value, in bytes. It must accommodate an agent job,
	// which includes the metadata of its room and of its dispatch.
	MaxEntrySize = 2 << 20
	// MaxEntriesSize limits the encoded size of all entries, in bytes. It is a last resort in addition to the quotas
	// that package node/store enforces, and keeps a snapshot below the 2 GiB that a protobuf message can have.
	MaxEntriesSize = 1792 << 20
)

// entries is an immutable set of entries. The zero value is empty.
type entries struct {
	byKey *iradix.Tree[sequenced]
	// bySequence holds the same entries in the order in which they were written, for ChangedSince.
	bySequence  *iradix.Tree[sequenced]
	sequence    uint64 // sequence number of the last write
	lastExpired uint64 // highest sequence number of an entry that was removed because it expired
	// origin identifies the snapshot or empty set at which the sequence numbers started. Sequence numbers are
	// comparable only between sets with the same origin. It is not replicated.
	origin *byte
	bytes  int
	due    dueEntries
}

type sequenced struct {
	*meshpb.Entry
	sequence uint64
}

func sequenceKey(sequence uint64) []byte { return binary.BigEndian.AppendUint64(nil, sequence) }

// newEntries is several times faster than repeated calls of with. The keys must be distinct.
func newEntries(list []*meshpb.Entry) entries {
	es, byKey, bySequence := entries{origin: new(byte)}, iradix.New[sequenced]().Txn(), iradix.New[sequenced]().Txn()
	for _, e := range list {
		es.sequence++
		es.bytes += proto.Size(e)
		value := sequenced{e, es.sequence}
		byKey.Insert([]byte(e.Key), value)
		bySequence.Insert(sequenceKey(es.sequence), value)
	}
	es.byKey, es.bySequence = byKey.CommitOnly(), bySequence.CommitOnly()
	return es
}

func (es entries) get(key string) (e sequenced) {
	if es.byKey != nil {
		e, _ = es.byKey.Get([]byte(key))
	}
	return e
}

func (es entries) with(e *meshpb.Entry) entries {
	if es.byKey == nil {
		es = newEntries(nil)
	}
	es = es.without(e.Key)
	es.sequence++
	es.due = es.due.with(e)
	es.bytes += proto.Size(e)
	es.byKey, _, _ = es.byKey.Insert([]byte(e.Key), sequenced{e, es.sequence})
	es.bySequence, _, _ = es.bySequence.Insert(sequenceKey(es.sequence), sequenced{e, es.sequence})
	return es
}

func (es entries) without(key string) entries {
	if old := es.get(key); old.Entry != nil {
		es.due = es.due.without(old.Entry)
		es.bytes -= proto.Size(old.Entry)
		es.byKey, _, _ = es.byKey.Delete([]byte(key))
		es.bySequence, _, _ = es.bySequence.Delete(sequenceKey(old.sequence))
	}
	return es
}

// walk yields the entries of a tree in key order, starting at the key from.
func walk(tree *iradix.Tree[sequenced], from []byte) iter.Seq[*meshpb.Entry] {
	return func(yield func(*meshpb.Entry) bool) {
		if tree == nil {
			return
		}
		it := tree.Root().Iterator()
		it.SeekLowerBound(from)
		for _, v, ok := it.Next(); ok && yield(v.Entry); _, v, ok = it.Next() {
		}
	}
}

// Format returns the store format that the cluster uses.
func (s *State) Format() uint32 { return max(s.format, 1) }

// Imports reports whether a node still has to import the entries that it stored under format 1.
func (s *State) Imports(node string) bool { return slices.Contains(s.importers, node) }

// Importers returns the nodes for which Imports is true. The result must not be modified.
func (s *State) Importers() []string { return s.importers }

// WithEntriesOf returns a copy of s with the format and entries of other.
func (s *State) WithEntriesOf(other *State) *State {
	next := *s
	next.format, next.importers, next.entries = other.format, other.importers, other.entries
	return &next
}

// Entry returns the entry with the given key, or nil if there is none. The entry may be a tombstone or may have
// expired. It must not be modified.
func (s *State) Entry(key string) *meshpb.Entry { return s.entries.get(key).Entry }

// Entries yields all entries in key order.
func (s *State) Entries() iter.Seq[*meshpb.Entry] { return walk(s.entries.byKey, nil) }

// EntriesUnder yields the entries whose keys start with prefix, in key order.
func (s *State) EntriesUnder(prefix string) iter.Seq[*meshpb.Entry] {
	return func(yield func(*meshpb.Entry) bool) {
		if s.entries.byKey != nil {
			s.entries.byKey.Root().WalkPrefix([]byte(prefix), func(_ []byte, v sequenced) bool { return !yield(v.Entry) })
		}
	}
}

// ChangedSince yields the keys whose entries may have changed since the earlier state old. It may omit entries of old
// that have only expired. Its cost is proportional to the number of changes. It falls back to yielding all keys if s
// and old derive from different snapshots, or if an entry written since old has already expired and been removed.
func (s *State) ChangedSince(old *State) iter.Seq[string] {
	lists := []iter.Seq[*meshpb.Entry]{old.Entries(), s.Entries()}
	if s.entries.origin == old.entries.origin && s.entries.sequence >= old.entries.sequence &&
		s.entries.lastExpired <= old.entries.sequence {
		lists = []iter.Seq[*meshpb.Entry]{walk(s.entries.bySequence, sequenceKey(old.entries.sequence+1))}
	}
	return func(yield func(string) bool) {
		for _, list := range lists {
			for e := range list {
				if !yield(e.Key) {
					return
				}
			}
		}
	}
}

// Fork returns an equal state that shares its memory with s, to which other commands may be applied than to s without
// misleading ChangedSince.
func (s *State) Fork() *State {
	next := *s
	next.entries.origin = new(byte)
	return &next
}

// Newer reports whether entry a supersedes entry b. b may be nil.
func Newer(a, b *meshpb.Entry) bool {
	return a != nil && (b == nil || cmp.Or(cmp.Compare(a.Version, b.Version), cmp.Compare(a.Node, b.Node)) > 0)
}

func writeEntries(s *State, nowMs int64, c *meshpb.WriteEntries) (*State, *meshpb.Result) {
	switch {
	case s.Format() < 2:
		return reject(s, meshpb.Error_INVALID, "unknown command") // stored logs must replay unchanged
	case c.Importer != "" && !s.Imports(c.Importer):
		return reject(s, meshpb.Error_NOT_FOUND, "node %q has nothing left to import", c.Importer)
	}
	next, res := *s, new(meshpb.Result)
	if c.Expire {
		next.entries.extendHorizon(nowMs)
		for e := range next.Expired(nowMs) {
			next.entries.lastExpired = max(next.entries.lastExpired, next.entries.get(e.Key).sequence)
			next.entries = next.entries.without(e.Key)
		}
	}
	for _, e := range c.Entries {
		if e.Key == "" || len(e.Key)+len(e.Value) > MaxEntrySize {
			return reject(s, meshpb.Error_INVALID, "an entry must have a key and at most %d bytes", MaxEntrySize)
		}
		e = proto.CloneOf(e)
		if old := next.Entry(e.Key); !Newer(e, old) {
			if !c.Overwrite {
				continue
			}
			e.Version = old.Version + 1
		}
		next.entries = next.entries.with(e)
		res.Version = e.Version
	}
	if next.entries.bytes > max(MaxEntriesSize, s.entries.bytes) {
		return reject(s, meshpb.Error_FULL, "entries already use %d bytes", s.entries.bytes)
	}
	if c.ImportDone {
		return next.withoutImporter(c.Importer), res
	}
	return &next, res
}

func (s *State) withoutImporter(node string) *State {
	next := *s
	next.importers = slices.DeleteFunc(slices.Clone(s.importers), func(name string) bool { return name == node })
	return &next
}

func setFormat(s *State, c *meshpb.SetFormat) (*State, *meshpb.Result) {
	switch {
	case c.Format != Format || len(c.Importers) > MaxNodes:
		return reject(s, meshpb.Error_INVALID, "unknown store format %d", c.Format)
	case s.Format() == c.Format:
		return s, &meshpb.Result{}
	}
	next := *s
	next.format, next.importers = c.Format, slices.Clone(c.Importers)
	return &next, &meshpb.Result{}
}

// ScrubKey is the entry whose every write makes each node remove deleted data from its disk.
const ScrubKey = "scrub/"
