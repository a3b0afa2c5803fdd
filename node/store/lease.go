package store

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster"
	meshpb "maille/proto/mesh"
)

// The version of a lease's entry is that of the entry that its writer knew, plus a step. Unlike in other tables, no
// clock decides a conflict, so what a node writes from an outdated view loses, however late it arrives. Each step
// outweighs many of the one before it.
const (
	renewalStep  = 1           // a provisional write by the holder; 35 days of renewals every 30 s equal takeoverStep
	takeoverStep = 100_000     // a provisional claim by another node
	commitStep   = 100_000_000 // any committed claim; 0.1 s, so that versions stay behind the clocks
)

// LeaseKind describes a table of leases. Each entry names the node that holds it.
type LeaseKind struct {
	// Kind.Life frees a lease whose holder is alive but no longer renews it.
	Kind
	// Guard is the first argument of Tx.Lock. All nodes must use the same one, so it must not change.
	Guard string
	// HolderTimeout is how long a holder must be down before its lease is vacant.
	HolderTimeout time.Duration
	// Takeover is the schedule for claiming a vacant lease in Keep, and in Claim without a quorum. Its Stagger must
	// exceed the latency between regions, so that a node sees the claim of the one before it.
	Takeover cluster.Takeover
	// Candidates returns the nodes that get a turn, such as cluster.Cluster.Nodes. It only orders them: in Keep,
	// Job.Willing excludes a node.
	Candidates func(*cluster.Cluster) []string
}

// Leases is the table of one LeaseKind.
type Leases struct {
	kind  LeaseKind
	cfg   *Config
	table *Table[*wrapperspb.StringValue]
}

// NewLeases registers a kind. Like NewTable, it must be called on every node.
func NewLeases(s *Store, kind LeaseKind) *Leases {
	if kind.Guard == "" || kind.Candidates == nil || kind.Takeover.Stagger <= 0 || kind.Life <= 0 {
		panic("store: the leases for " + kind.Name + " need a Guard, Candidates, a Stagger and a Life")
	}
	return &Leases{kind: kind, cfg: &s.cfg, table: NewTable[*wrapperspb.StringValue](s, kind.Kind, nil)}
}

// Lease lets one node at a time do a task: a single one with Claim, or a continuous one with Keep. Leases work without
// a quorum, so each side of a partition can have a holder. When the partition ends, the side with the quorum keeps the
// lease, or else the node that took it over. A lease does not stop a paused node from acting: see Job.Reconcile.
//
// Holder and OtherHolder are safe for concurrent use. The other methods belong to one goroutine.
type Lease struct {
	*Leases
	id, self string
	// waitingSince is when Claim first found the lease vacant and no quorum, or zero.
	waitingSince time.Time
}

// For returns the lease of one task.
func (ls *Leases) For(id string) *Lease {
	return &Lease{Leases: ls, id: id, self: ls.cfg.Cluster.Self()}
}

// claim is one version of a lease's entry.
type claim struct {
	version int64  // 0 if there is no entry
	node    string // empty if the entry is deleted
	expired bool   // by this node's clock
}

func (l *Lease) read() claim {
	s := l.table.store
	s.mu.Lock()
	e := s.current(l.kind.Prefix + l.id)
	s.mu.Unlock()
	if e == nil || e.Deleted {
		return claim{version: e.GetVersion()}
	}
	node, _ := decode[*wrapperspb.StringValue](e.Value)
	expired := e.ExpiresMs <= l.cfg.Cluster.AgreedNow().UnixMilli()
	return claim{version: e.Version, node: node.GetValue(), expired: expired}
}

// Holder returns the node that holds the lease, or "" if it is vacant.
func (l *Lease) Holder() string { return l.holderOf(l.read()) }

func (l *Lease) holderOf(c claim) string {
	if c.expired {
		return ""
	}
	return l.ifAlive(c.node)
}

func (l *Lease) ifAlive(node string) string {
	if node == "" || l.cfg.Cluster.Health(node).DownFor(l.kind.HolderTimeout, time.Now()) {
		return ""
	}
	return node
}

func (l *Lease) heldElsewhere(c claim) bool { return c.node != l.self && l.holderOf(c) != "" }

// OtherHolder is like Holder, but returns "" for this node too.
func (l *Lease) OtherHolder() string {
	if holder := l.Holder(); holder != l.self {
		return holder
	}
	return ""
}

// Claim tries to take the lease. With a quorum, Raft accepts only one of several concurrent claims, and the commit
// brings this node's store up to date. Without one, Claim succeeds once it has been retried until this node's turn.
func (l *Lease) Claim(ctx context.Context) bool {
	known := l.read()
	if l.heldElsewhere(known) {
		l.waitingSince = time.Now()
		return false
	}
	if l.cfg.Raft.Quorum() {
		claimed, err := l.commit(ctx, known)
		if err == nil {
			l.StopWaiting()
			return claimed
		}
	}
	if l.waitingSince.IsZero() {
		l.waitingSince = time.Now()
	}
	if time.Since(l.waitingSince) < l.kind.Takeover.Wait(l.turn()) {
		return false
	}
	l.StopWaiting()
	_ = l.put(known, l.kind.Life) // a full table must not prevent the task
	return l.OtherHolder() == ""
}

// commit replaces known with this node's claim. It returns false if Raft has a later entry, which this node then knows.
func (l *Lease) commit(ctx context.Context, known claim) (bool, error) {
	return Transact(ctx, l.table.store, func(tx *Tx) (bool, error) {
		err := tx.Lock(ctx, l.kind.Guard, l.id)
		if err != nil || l.read().version != known.version {
			return false, err
		}
		e, err := l.table.entry(l.id, wrapperspb.String(l.self), l.kind.Life)
		if err != nil {
			return false, err
		}
		if known.version != 0 { // otherwise the clock outweighs an expired entry that an absent node still has
			e.Version = known.version + commitStep
		}
		err = tx.commit(ctx, e, false)
		return err == nil && l.read().node == l.self, err
	})
}

// put provisionally replaces known with this node's claim.
func (l *Lease) put(known claim, life time.Duration) error {
	e, err := l.table.entry(l.id, wrapperspb.String(l.self), life)
	if err == nil {
		l.putAfter(known, e)
	}
	return err
}

func (l *Lease) putAfter(known claim, e *meshpb.Entry) {
	e.Version = known.version + takeoverStep
	if known.node == l.self {
		e.Version = known.version + renewalStep
	}
	l.table.store.put(e, true)
}

func (l *Lease) turn() int { return l.cfg.Cluster.Turn(l.kind.Candidates(l.cfg.Cluster)) }

// StopWaiting ends a series of calls to Claim, so that its wait does not count towards the next series.
func (l *Lease) StopWaiting() { l.waitingSince = time.Time{} }

// Renew makes this node the holder for d from now, unless another node has taken the lease. It fails only if the table
// is full.
func (l *Lease) Renew(d time.Duration) error {
	known := l.read()
	if l.heldElsewhere(known) {
		return nil
	}
	return l.put(known, d)
}

// Release leaves the lease to the other nodes, unless one of them has taken it already.
func (l *Lease) Release() {
	known := l.read()
	if known.node != l.self {
		return
	}
	e, err := l.table.store.newEntry(l.table.index, l.id, nil, tombstoneLife)
	if err == nil { // cannot fail for the ID of an existing entry
		l.putAfter(known, e)
	}
}
