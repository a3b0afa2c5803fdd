package roster

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/changelog"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

const (
	// tombstoneRetention is how long a session is remembered. Clients stop reconnecting after about a minute, and the
	// rest allows for a node that was partitioned.
	tombstoneRetention = 5 * time.Minute
	// maxTombstones and maxTombstonesSize (in bytes) allow a large meeting to lose its node. At either limit, a quarter
	// is dropped; see byImportance.
	maxTombstones     = 2000
	maxTombstonesSize = 8 << 20
)

// tombstones holds the last record of each session that has left the roster. The messages are immutable.
type tombstones struct {
	bySid      map[string]tombstone
	byIdentity map[string][]string // sids
	size       int
	// elapsed is the time between the first call of expire and the latest one, at lastExpiry.
	elapsed    time.Duration
	lastExpiry time.Time
}

type tombstone struct {
	*roompb.Tombstone
	created time.Duration // see elapsed
	size    int
}

// Ends reports whether a session that its owner removed for this reason is over, rather than continuing on another node.
func Ends(reason livekit.DisconnectReason) bool {
	return reason != livekit.DisconnectReason_UNKNOWN_REASON && reason != livekit.DisconnectReason_MIGRATION
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// Compare orders the records of a participant, oldest first.
func Compare(a, b *roompb.Tombstone) int {
	return cmp.Or(
		compareBool(changelog.Expelled(a), changelog.Expelled(b)), cmp.Compare(a.Member.JoinedNs, b.Member.JoinedNs),
		compareBool(a.Ended, b.Ended), cmp.Compare(a.Member.Version, b.Member.Version),
	)
}

// add keeps the later of t and the known tombstone of its session, with the server API's changes from both.
func (ts *tombstones) add(t *roompb.Tombstone) {
	sid, identity := t.Member.Info.Sid, t.Member.Info.Identity
	next := tombstone{Tombstone: t, created: ts.elapsed - time.Duration(t.AgeMs)*time.Millisecond}
	if other, known := ts.bySid[sid]; known {
		order := Compare(t, other.Tombstone)
		if order <= 0 {
			next, other = other, next
		}
		if order == 0 && t.AgeMs == 0 {
			next.created = ts.elapsed
		}
		if next.Member.History != nil && len(other.Member.History.GetChanges()) > 0 {
			next.Tombstone = proto.CloneOf(next.Tombstone)
			changelog.Merge(next.Member.History, next.Member.Info, other.Member)
		}
		identity = next.Member.Info.Identity
		ts.remove(sid)
	}
	if ts.bySid == nil {
		ts.bySid, ts.byIdentity = make(map[string]tombstone), make(map[string][]string)
	}
	next.size = proto.Size(next.Tombstone)
	ts.bySid[sid], ts.byIdentity[identity], ts.size = next, append(ts.byIdentity[identity], sid), ts.size+next.size
	if len(ts.bySid) <= maxTombstones && ts.size <= maxTombstonesSize {
		return
	}
	for _, old := range slices.Backward(ts.byImportance()) {
		if len(ts.bySid) > maxTombstones*3/4 || ts.size > maxTombstonesSize*3/4 {
			ts.remove(old.Member.Info.Sid)
		}
	}
}

func (ts *tombstones) remove(sid string) {
	t := ts.bySid[sid]
	identity := t.Member.Info.Identity
	ts.size -= t.size
	delete(ts.bySid, sid)
	ts.byIdentity[identity] = slices.DeleteFunc(ts.byIdentity[identity], func(s string) bool { return s == sid })
	if len(ts.byIdentity[identity]) == 0 {
		delete(ts.byIdentity, identity)
	}
}

// byImportance puts the results of server API calls first, then the sessions that may resume, then the most recent.
func (ts *tombstones) byImportance() []tombstone {
	changed := func(t tombstone) bool {
		return changelog.Expelled(t.Tombstone) || len(t.Member.History.GetChanges()) > 0
	}
	return slices.SortedFunc(maps.Values(ts.bySid), func(a, b tombstone) int {
		return cmp.Or(compareBool(changed(b), changed(a)), compareBool(a.Ended, b.Ended), cmp.Compare(b.created, a.created))
	})
}

func (ts *tombstones) expire(now time.Time) {
	if !ts.lastExpiry.IsZero() {
		ts.elapsed += max(now.Sub(ts.lastExpiry), 0)
	}
	ts.lastExpiry = now
	for sid, t := range ts.bySid {
		if ts.elapsed-t.created > tombstoneRetention {
			ts.remove(sid)
		}
	}
}

// Bury adds tombstones that are not part of a report, and removes the members that they make stale.
func (r *Roster) Bury(list []*roompb.Tombstone) []Change { return r.update(r.bury(list)) }

// bury adds the valid tombstones of a list, and returns their identities.
func (r *Roster) bury(list []*roompb.Tombstone) iter.Seq[string] {
	var identities []string
	for _, t := range list {
		info := t.GetMember().GetInfo()
		if info.GetSid() == "" || info.Identity == "" || t.AgeMs < 0 || t.AgeMs >= tombstoneRetention.Milliseconds() {
			continue
		}
		r.tombstones.add(t)
		identities = append(identities, info.Identity)
		_, migrating := r.migrating[info.Identity]
		switch m := r.bySid[info.Sid]; {
		case m == nil || !r.Stale(m.Member):
		case r.Tombstone(info.Sid).Ended:
			delete(r.migrating, info.Identity)
		case !migrating: // the new owner's own report may be about to arrive
			r.migrating[info.Identity] = time.Time{}
		}
	}
	return slices.Values(identities)
}

// keepLast adds a tombstone for a member that its node no longer reports, unless another node has taken it over.
func (r *Roster) keepLast(m *Member) {
	if _, migrating := r.migrating[m.Info.Identity]; migrating && r.Tombstone(m.Info.Sid) != nil {
		return
	}
	for _, n := range r.nodes {
		if o := n.members[m.Info.Identity]; o != nil && o.Info.Sid == m.Info.Sid && o.JoinedNs >= m.JoinedNs {
			return
		}
	}
	r.tombstones.add(m.AsTombstone())
}

// AsTombstone returns m as the record of a session that has not ended.
func (m *Member) AsTombstone() *roompb.Tombstone {
	return &roompb.Tombstone{Member: m.Member, Node: m.Node}
}

// Stale reports whether a record's session has ended or has had a later owner. A member without a history is never
// stale, because it cannot change owners.
func (r *Roster) Stale(m *roompb.Member) bool {
	t := r.Tombstone(m.Info.GetSid())
	if t == nil || m.History == nil {
		return false
	}
	return changelog.Expelled(t) || t.Member.JoinedNs > m.JoinedNs || t.Ended && t.Member.JoinedNs == m.JoinedNs
}

// Tombstone returns the tombstone of a session, or nil. A session that has resumed can be in the roster as well.
func (r *Roster) Tombstone(sid string) *roompb.Tombstone { return r.tombstones.bySid[sid].Tombstone }

// Tombstones yields all tombstones, in no particular order.
func (r *Roster) Tombstones() iter.Seq[*roompb.Tombstone] {
	return func(yield func(*roompb.Tombstone) bool) {
		for _, t := range r.tombstones.bySid {
			if !yield(t.Tombstone) {
				return
			}
		}
	}
}

// Interrupted returns the identities' latest sessions that left the roster less than maxAge ago without having ended.
func (r *Roster) Interrupted(maxAge time.Duration) (out []*Member) {
	ts := &r.tombstones
	for identity, sids := range ts.byIdentity {
		last := ts.bySid[slices.MaxFunc(sids, func(a, b string) int { return Compare(r.Tombstone(a), r.Tombstone(b)) })]
		if !last.Ended && ts.elapsed-last.created < maxAge && r.Get(identity) == nil {
			out = append(out, &Member{last.Node, last.Member})
		}
	}
	return out
}

// Empty reports whether the roster has neither members nor tombstones.
func (r *Roster) Empty() bool { return len(r.sorted) == 0 && len(r.tombstones.bySid) == 0 }

// Records returns the tombstones of an identity, and what nodes other than except currently report for it.
func (r *Roster) Records(identity, except string) (out []*roompb.Tombstone) {
	for node, n := range r.nodes {
		if m := n.members[identity]; m != nil && node != except {
			out = append(out, m.AsTombstone())
		}
	}
	for _, sid := range r.tombstones.byIdentity[identity] {
		out = append(out, r.Tombstone(sid))
	}
	return out
}

// Export returns up to size bytes of records for another node: the members of the nodes for which relay returns true,
// and the tombstones.
func (r *Roster) Export(size int, relay func(node string) bool) []*roompb.Tombstone {
	var out []*roompb.Tombstone
	for _, m := range r.sorted {
		if relay(m.Node) {
			out = append(out, m.AsTombstone())
		}
	}
	for _, t := range r.tombstones.byImportance() {
		aged := proto.CloneOf(t.Tombstone)
		aged.AgeMs = (r.tombstones.elapsed - t.created).Milliseconds()
		out = append(out, aged)
	}
	return fit(out, size)
}

// Superseding returns up to size bytes of the records that show a node to be a stale owner.
func (r *Roster) Superseding(node string, size int) []*roompb.Tombstone {
	var out []*roompb.Tombstone
	for _, m := range r.reported(node) {
		if current := r.bySid[m.Info.Sid]; current != nil && current.JoinedNs > m.JoinedNs {
			out = append(out, current.AsTombstone())
		} else if r.Stale(m.Member) {
			out = append(out, r.Tombstone(m.Info.Sid))
		}
	}
	return fit(out, size)
}

func fit(list []*roompb.Tombstone, size int) []*roompb.Tombstone {
	return slices.DeleteFunc(list, func(t *roompb.Tombstone) bool {
		n := proto.Size(t)
		if n > size {
			return true
		}
		size -= n
		return false
	})
}
