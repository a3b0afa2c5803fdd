package state

import (
	"iter"

	iradix "github.com/hashicorp/go-immutable-radix/v2"

	meshpb "maille/proto/mesh"
)

// horizonMs is how far one scan of all entries looks ahead. A scan takes half a second per million entries, during which no
// command is applied, and a restart repeats the scans in its log.
const horizonMs = 6 * 3600 * 1000

// dueEntries is an immutable index of the entries that expire before untilMs. It is not replicated, and the zero value
// covers no time. Indexing all entries would cost a third more memory.
type dueEntries struct {
	byExpiry *iradix.Tree[sequenced]
	untilMs  int64
}

func (d dueEntries) covers(ms int64) bool { return d.byExpiry != nil && ms < d.untilMs }

// expiryKey flips the sign bit, so that negative times sort first.
func expiryKey(e *meshpb.Entry) []byte {
	return append(sequenceKey(uint64(e.ExpiresMs)^1<<63), e.Key...)
}

func (d dueEntries) with(e *meshpb.Entry) dueEntries {
	if d.covers(e.ExpiresMs) {
		d.byExpiry, _, _ = d.byExpiry.Insert(expiryKey(e), sequenced{Entry: e})
	}
	return d
}

func (d dueEntries) without(e *meshpb.Entry) dueEntries {
	if d.covers(e.ExpiresMs) {
		d.byExpiry, _, _ = d.byExpiry.Delete(expiryKey(e))
	}
	return d
}

func (es *entries) extendHorizon(nowMs int64) {
	if es.due.covers(nowMs) {
		return
	}
	index, untilMs := iradix.New[sequenced]().Txn(), nowMs+horizonMs
	for e := range walk(es.byKey, nil) {
		if e.ExpiresMs < untilMs {
			index.Insert(expiryKey(e), sequenced{Entry: e})
		}
	}
	es.due = dueEntries{index.CommitOnly(), untilMs}
}

// Expired yields the entries that a WriteEntries command with Expire set would remove at time nowMs, in any order.
// Tombstones are kept until all imports have finished, because a late import would otherwise restore deleted entries.
func (s *State) Expired(nowMs int64) iter.Seq[*meshpb.Entry] {
	candidates, sorted := s.entries.byKey, s.entries.due.covers(nowMs)
	if sorted {
		candidates = s.entries.due.byExpiry
	}
	return func(yield func(*meshpb.Entry) bool) {
		if candidates == nil {
			return
		}
		candidates.Root().Walk(func(_ []byte, v sequenced) (stop bool) {
			e := v.Entry
			if e.ExpiresMs > nowMs {
				return sorted
			}
			return (!e.Deleted || len(s.importers) == 0) && !yield(e)
		})
	}
}
