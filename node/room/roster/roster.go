// Package roster merges what the nodes of a room report about their participants.
//
// Each node reports only its own participants: a snapshot, then deltas, and digests by which the
// others notice a lost delta (proto/room). The same reports give the same roster on every node, in
// whatever order they arrive. If two nodes report one identity, the participant that joined last
// has it.
package roster

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// Change is a participant that joined (Old is nil), changed, or left (New is nil) for a Reason.
type Change struct {
	Old, New *Member
	Reason   livekit.DisconnectReason
}

func (c Change) Identity() string {
	if c.New != nil {
		return c.New.Info.Identity
	}
	return c.Old.Info.Identity
}

// Roster is the participants of a room on all nodes. A change looks only at the members that it names.
type Roster struct {
	nodes      map[string]*report
	byIdentity map[string]*Member
	bySid      map[string]*Member
	byTrack    map[string]*Member // by the ids of their relay tracks
	sorted     []*Member          // by identity
}

type report struct {
	version uint64
	members map[string]*Member // by identity
}

func New() *Roster {
	return &Roster{
		nodes: make(map[string]*report), byIdentity: make(map[string]*Member),
		bySid: make(map[string]*Member), byTrack: make(map[string]*Member),
	}
}

// MaxMembers limits the participants of one node: many times the largest meeting.
const MaxMembers = 5000

// Snapshot replaces everything that the node reported. It ignores an older snapshot.
func (r *Roster) Snapshot(node string, s *roompb.Roster) ([]Change, error) {
	known := r.nodes[node]
	if known != nil && s.Version < known.version {
		return nil, nil
	}
	members, err := byIdentity(node, s.Members)
	if err != nil {
		return nil, err
	}
	old := r.reported(node)
	r.nodes[node] = &report{s.Version, members}
	return r.update(maps.Keys(old), maps.Keys(members)), nil
}

// Delta replaces the members that it lists and removes those that are gone.
func (r *Roster) Delta(node string, d *roompb.Roster) ([]Change, error) {
	known := r.nodes[node]
	if known == nil || d.Version <= known.version {
		return nil, nil
	}
	listed, err := byIdentity(node, d.Members)
	if err != nil {
		return nil, err
	}
	total := len(known.members)
	for identity := range listed {
		if known.members[identity] == nil {
			total++
		}
	}
	if total > MaxMembers {
		return nil, fmt.Errorf("roster: over %d members from %s", MaxMembers, node)
	}
	known.version = d.Version
	maps.Copy(known.members, listed)
	for _, identity := range d.Gone {
		delete(known.members, identity)
	}
	changes := r.update(maps.Keys(listed), slices.Values(d.Gone))
	for i, c := range changes {
		if at := slices.Index(d.Gone, c.Identity()); c.New == nil && at >= 0 && at < len(d.GoneReasons) {
			changes[i].Reason = livekit.DisconnectReason(d.GoneReasons[at])
		}
	}
	return changes, nil
}

func (r *Roster) Forget(node string) []Change {
	old := r.reported(node)
	delete(r.nodes, node)
	return r.update(maps.Keys(old))
}

func (r *Roster) reported(node string) map[string]*Member {
	if n := r.nodes[node]; n != nil {
		return n.members
	}
	return nil
}

// update returns the changes of some identities after a report, in the order of the identities.
func (r *Roster) update(lists ...iter.Seq[string]) (out []Change) {
	var identities []string
	for _, list := range lists {
		identities = slices.AppendSeq(identities, list)
	}
	slices.Sort(identities)
	r.sorted = slices.Clone(r.sorted) // callers of Members may still read the old one
	for _, id := range slices.Compact(identities) {
		old, now := r.byIdentity[id], r.latest(id)
		if old == now {
			continue
		}
		r.index(id, old, now)
		if old != nil && now != nil && old.Node == now.Node && old.Version == now.Version && old.Info.Sid == now.Info.Sid {
			continue // reported again
		}
		out = append(out, Change{Old: old, New: now})
	}
	return out
}

func (r *Roster) latest(identity string) (last *Member) {
	for _, n := range r.nodes {
		if m := n.members[identity]; m != nil && (last == nil || last.LosesTo(m)) {
			last = m
		}
	}
	return last
}

func (r *Roster) index(identity string, old, now *Member) {
	at, _ := slices.BinarySearchFunc(r.sorted, identity, func(m *Member, id string) int { return cmp.Compare(m.Info.Identity, id) })
	switch {
	case old == nil:
		r.sorted = slices.Insert(r.sorted, at, now)
	case now == nil:
		r.sorted = slices.Delete(r.sorted, at, at+1)
	default:
		r.sorted[at] = now
	}
	if old != nil {
		delete(r.byIdentity, identity)
		forget(r.bySid, old.Info.Sid, old)
		for _, t := range old.Tracks {
			forget(r.byTrack, t.Sid, old)
		}
	}
	if now != nil {
		r.byIdentity[identity], r.bySid[now.Info.Sid] = now, now
		for _, t := range now.Tracks {
			r.byTrack[t.Sid] = now
		}
	}
}

// forget removes a key from an index, unless another member has it by now.
func forget(index map[string]*Member, key string, m *Member) {
	if index[key] == m {
		delete(index, key)
	}
}

func (r *Roster) Matches(node string, d *roompb.Digest) bool {
	own := r.Digest(node)
	return own != nil && own.Version == d.Version && own.Hash == d.Hash
}

// Digest returns a digest of what a node reported, nil if it reported nothing.
func (r *Roster) Digest(node string) *roompb.Digest {
	n := r.nodes[node]
	if n == nil {
		return nil
	}
	h := fnv.New64a()
	for _, id := range slices.Sorted(maps.Keys(n.members)) {
		fmt.Fprintf(h, "%s\x00%s\x00%d\x00", id, n.members[id].Info.Sid, n.members[id].Version)
	}
	return &roompb.Digest{Version: n.version, Members: uint32(len(n.members)), Hash: h.Sum64()}
}

func (r *Roster) Knows(node string) bool      { return r.nodes[node] != nil }
func (r *Roster) Count(node string) int       { return len(r.reported(node)) }
func (r *Roster) Get(identity string) *Member { return r.byIdentity[identity] }

// Claim returns what a node reported of an identity, even if another participant has it; or nil.
func (r *Roster) Claim(node, identity string) *Member { return r.reported(node)[identity] }
func (r *Roster) BySid(sid string) *Member            { return r.bySid[sid] }

// Track returns the publisher of a relay track, and the publication that it belongs to, or nil.
func (r *Roster) Track(id string) (*Member, *livekit.TrackInfo) {
	m := r.byTrack[id]
	if m == nil {
		return nil, nil
	}
	sid, _, _ := strings.Cut(id, ":") // the rest names one of several codecs
	for _, info := range m.Info.Tracks {
		if info.Sid == sid {
			return m, info
		}
	}
	return nil, nil
}

// Members returns all participants, sorted by identity. The slice is read-only.
func (r *Roster) Members() []*Member { return r.sorted }

// Member is one participant, as its own node reports it.
type Member struct {
	Node string
	*roompb.Member
}

// Mime returns the codec of one of m's relay tracks, "" if it has no such track.
func (m *Member) Mime(id string) string {
	for _, t := range m.Tracks {
		if t.Sid == id {
			return t.Mime
		}
	}
	return ""
}

func (m *Member) Restricted() bool { return m.Permission != nil && !m.Permission.AllParticipants }

// Permits reports whether a subscriber may have one of m's tracks, named by its sid.
func (m *Member) Permits(subscriber *livekit.ParticipantInfo, sid string) bool {
	return !m.Restricted() || slices.ContainsFunc(m.Permission.TrackPermissions, func(t *livekit.TrackPermission) bool {
		who := t.ParticipantIdentity == subscriber.Identity || t.ParticipantIdentity == "" && t.ParticipantSid == subscriber.Sid
		return who && (t.AllTracks || slices.Contains(t.TrackSids, sid))
	})
}

// LosesTo decides on every node alike who of two has the identity: the later join, or the greater node
// name.
func (m *Member) LosesTo(o *Member) bool {
	return cmp.Or(cmp.Compare(m.JoinedNs, o.JoinedNs), cmp.Compare(m.Node, o.Node)) < 0
}

func byIdentity(node string, list []*roompb.Member) (map[string]*Member, error) {
	if len(list) > MaxMembers {
		return nil, fmt.Errorf("roster: %d members from %s, at most %d", len(list), node, MaxMembers)
	}
	out := make(map[string]*Member, len(list))
	for _, m := range list {
		if m.Info.GetIdentity() == "" || m.Info.Sid == "" {
			return nil, fmt.Errorf("roster: member without identity or sid from %s", node)
		}
		out[m.Info.Identity] = &Member{node, m}
	}
	return out, nil
}

// versionUnit is the time in which a version grows by one. As uint32 it is enough for 497 days.
const versionUnit = 10 * time.Millisecond

// NextVersion returns the version after last. Clients ignore versions older than they know, and a node
// that takes the session over may not know the last one: so versions grow with the clock too.
func NextVersion(last uint64, began, now time.Time) uint64 {
	return max(last+1, uint64(max(0, now.Sub(began)/versionUnit)))
}
