// Package roster merges the participant reports from all nodes of a room.
//
// Each node reports only its own participants: first a snapshot, then deltas, and digests that let the other nodes
// detect a lost delta (see proto/room). The same reports produce the same roster on every node, regardless of arrival
// order. If two nodes report the same identity, the record with the higher fencing number wins. A session that
// leaves the roster is remembered in a tombstone, which hides the reports of its earlier owners (tombstones.go).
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

// Change describes a participant that joined (Old is nil), changed, or left (New is nil, and Reason says why).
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

// Roster holds the participants of a room across all nodes. Applying a report only examines the members named in it.
type Roster struct {
	nodes      map[string]*report
	byIdentity map[string]*Member
	bySid      map[string]*Member
	byTrack    map[string]*Member // by relay track ID
	sorted     []*Member          // sorted by identity
	lent       bool               // Members has returned sorted, which must therefore be copied before it changes
	publishers []*Member          // those in sorted that have tracks or data tracks; never modified in place
	// migrating lists the identities that stay in the roster between their old node's last report and their new node's
	// first. The value is the deadline, which is zero until Expire sets it.
	migrating  map[string]time.Time
	tombstones tombstones
	totals     Totals
	touched    map[string]bool // see Touched
}

type report struct {
	version uint64
	members map[string]*Member // by identity
}

func New() *Roster {
	return &Roster{
		nodes: make(map[string]*report), byIdentity: make(map[string]*Member),
		bySid: make(map[string]*Member), byTrack: make(map[string]*Member), migrating: make(map[string]time.Time),
		touched: make(map[string]bool),
	}
}

const (
	// LocalLimit is the number of a room's participants from which a node of a mesh admits no more.
	LocalLimit = 5000
	// MaxMembers limits a node's report. It leaves room for the joins that were under way at LocalLimit.
	MaxMembers = 6000
)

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
	return r.update(maps.Keys(old), maps.Keys(members), r.bury(s.Tombstones)), nil
}

// Delta replaces the members listed in the delta and removes the members that have left.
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
		return nil, fmt.Errorf("roster: more than %d members from %s", MaxMembers, node)
	}
	known.version = d.Version
	maps.Copy(known.members, listed)
	for i, identity := range d.Gone {
		m := known.members[identity]
		if d.TakenOver && m != nil && m == r.byIdentity[identity] {
			r.migrating[identity] = time.Time{}
		}
		if m != nil && m.History == nil && i < len(d.GoneReasons) { // other members come with a tombstone
			reason := livekit.DisconnectReason(d.GoneReasons[i])
			r.tombstones.add(&roompb.Tombstone{Member: m.Member, Node: node, Reason: reason, Ended: Ends(reason)})
		}
		delete(known.members, identity)
	}
	changes := r.update(maps.Keys(listed), slices.Values(d.Gone), r.bury(d.Tombstones))
	for i, c := range changes {
		if at := slices.Index(d.Gone, c.Identity()); c.New == nil && at >= 0 && at < len(d.GoneReasons) {
			changes[i].Reason = livekit.DisconnectReason(d.GoneReasons[at])
		}
	}
	return changes, nil
}

// migrationTimeout is how long to wait for the report of a migrated member's new node. The report has already been
// sent, so this only has to cover a few retransmissions.
const migrationTimeout = 2 * time.Second

// Expire removes old tombstones, and migrated members whose new node has not reported them in time. Call it
// periodically.
func (r *Roster) Expire(now time.Time) []Change {
	r.tombstones.expire(now)
	var expired []string
	for identity, deadline := range r.migrating {
		if deadline.IsZero() {
			r.migrating[identity] = now.Add(migrationTimeout)
		} else if !now.Before(deadline) {
			delete(r.migrating, identity)
			expired = append(expired, identity)
		}
	}
	if len(expired) == 0 {
		return nil
	}
	changes := r.update(slices.Values(expired))
	for i := range changes {
		changes[i].Reason = livekit.DisconnectReason_MIGRATION
	}
	return changes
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

// update re-evaluates the given identities after a report and returns the resulting changes, sorted by identity.
func (r *Roster) update(lists ...iter.Seq[string]) (out []Change) {
	var identities []string
	for _, list := range lists {
		identities = slices.AppendSeq(identities, list)
	}
	slices.Sort(identities)
	if r.lent {
		r.sorted, r.lent = slices.Clone(r.sorted), false
	}
	for _, id := range slices.Compact(identities) {
		r.touched[id] = true
		old := r.byIdentity[id]
		if old != nil {
			r.keepLast(old)
		}
		now := r.latest(id)
		if _, migrating := r.migrating[id]; old == now || migrating && now == nil {
			continue
		}
		delete(r.migrating, id)
		r.index(id, old, now)
		if old != nil && now != nil && old.Node == now.Node && old.Version == now.Version && old.Info.Sid == now.Info.Sid {
			continue // repeated report, no change
		}
		c := Change{Old: old, New: now}
		if now == nil && r.Stale(old.Member) {
			c.Reason = r.Tombstone(old.Info.Sid).Reason
		}
		out = append(out, c)
	}
	return out
}

// Touched returns the identities whose records may have changed since the last call, including records that lost.
func (r *Roster) Touched() []string {
	if len(r.touched) == 0 {
		return nil
	}
	defer clear(r.touched)
	return slices.Sorted(maps.Keys(r.touched))
}

// Version returns the version of a node's report, or 0 if the node has not reported.
func (r *Roster) Version(node string) uint64 {
	if n := r.nodes[node]; n != nil {
		return n.version
	}
	return 0
}

func (r *Roster) latest(identity string) (last *Member) {
	for _, n := range r.nodes {
		if m := n.members[identity]; m != nil && !r.Stale(m.Member) && (last == nil || last.LosesTo(m)) {
			last = m
		}
	}
	return last
}

// replace updates a list that is sorted by identity. now is nil to remove the identity.
func replace(list []*Member, identity string, now *Member) []*Member {
	at, found := slices.BinarySearchFunc(list, identity, func(m *Member, id string) int {
		return cmp.Compare(m.Info.Identity, id)
	})
	switch {
	case !found:
		return slices.Insert(list, at, now)
	case now == nil:
		return slices.Delete(list, at, at+1)
	}
	list[at] = now
	return list
}

func publishes(m *Member) bool { return m != nil && len(m.Info.Tracks)+len(m.Info.DataTracks) > 0 }

func (r *Roster) index(identity string, old, now *Member) {
	r.sorted = replace(r.sorted, identity, now)
	switch {
	case publishes(now):
		r.publishers = replace(slices.Clone(r.publishers), identity, now)
	case publishes(old):
		r.publishers = replace(slices.Clone(r.publishers), identity, nil)
	}
	if old != nil {
		r.totals.add(old, -1)
		delete(r.byIdentity, identity)
		forget(r.bySid, old.Info.Sid, old)
		for _, t := range old.Tracks {
			forget(r.byTrack, t.Sid, old)
		}
	}
	if now != nil {
		r.totals.add(now, 1)
		r.byIdentity[identity], r.bySid[now.Info.Sid] = now, now
		for _, t := range now.Tracks {
			r.byTrack[t.Sid] = now
		}
	}
}

// forget removes a key from an index, unless the key now belongs to another member.
func forget(index map[string]*Member, key string, m *Member) {
	if index[key] == m {
		delete(index, key)
	}
}

func (r *Roster) Matches(node string, d *roompb.Digest) bool {
	own := r.Digest(node)
	return own != nil && own.Version == d.Version && own.Hash == d.Hash
}

// Digest returns a digest of a node's report, or nil if the node has not reported.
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

// Claim returns the member that a node reported for an identity, or nil if there is none. It does so even if the member
// lost an identity conflict to a member on another node.
func (r *Roster) Claim(node, identity string) *Member { return r.reported(node)[identity] }
func (r *Roster) BySid(sid string) *Member            { return r.bySid[sid] }

// Track returns the publisher and the publication of a relay track, or nil if the track is unknown.
func (r *Roster) Track(id string) (*Member, *livekit.TrackInfo) {
	m := r.byTrack[id]
	if m == nil {
		return nil, nil
	}
	sid, _, _ := strings.Cut(id, ":") // the suffix identifies a backup codec
	for _, info := range m.Info.Tracks {
		if info.Sid == sid {
			return m, info
		}
	}
	return nil, nil
}

// Members returns all participants, sorted by identity. The slice is read-only.
func (r *Roster) Members() []*Member {
	r.lent = true
	return r.sorted
}

// Publishers is like Members, but omits those without tracks or data tracks.
func (r *Roster) Publishers() []*Member { return r.publishers }

// Len returns the number of members.
func (r *Roster) Len() int { return len(r.sorted) }

// Member is one participant, as reported by the node that serves it.
type Member struct {
	Node string
	*roompb.Member
}

// Mime returns the codec of one of m's relay tracks, or "" if m has no such track.
func (m *Member) Mime(id string) string {
	for _, t := range m.Tracks {
		if t.Sid == id {
			return t.Mime
		}
	}
	return ""
}

func (m *Member) Restricted() bool { return m.Permission != nil && !m.Permission.AllParticipants }

// Permits reports whether a participant may subscribe to m's track with the given sid.
func (m *Member) Permits(subscriber *livekit.ParticipantInfo, sid string) bool {
	return !m.Restricted() || slices.ContainsFunc(m.Permission.TrackPermissions, func(t *livekit.TrackPermission) bool {
		who := t.ParticipantIdentity == subscriber.Identity || t.ParticipantIdentity == "" && t.ParticipantSid == subscriber.Sid
		return who && (t.AllTracks || slices.Contains(t.TrackSids, sid))
	})
}

// LosesTo reports whether o wins an identity conflict with m. The later join wins, and ties go to the greater node
// name, so all nodes reach the same result.
func (m *Member) LosesTo(o *Member) bool {
	return cmp.Or(cmp.Compare(m.JoinedNs, o.JoinedNs), cmp.Compare(m.Node, o.Node)) < 0
}

func byIdentity(node string, list []*roompb.Member) (map[string]*Member, error) {
	if len(list) > MaxMembers {
		return nil, fmt.Errorf("roster: %d members from %s exceed the limit of %d", len(list), node, MaxMembers)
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

// versionUnit is the interval at which versions increase with the clock. At this rate a uint32 overflows after 497
// days.
const versionUnit = 10 * time.Millisecond

// NextVersion returns the version that follows last. Versions also advance with the clock, because clients ignore
// versions older than the one they have, and a node that takes over a session may not know the latest version.
func NextVersion(last uint64, start, now time.Time) uint64 {
	return max(last+1, uint64(max(0, now.Sub(start)/versionUnit)))
}
