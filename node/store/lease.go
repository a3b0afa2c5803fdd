package store

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster"
)

// LeaseKind describes a table of leases. Each entry names the node that holds it.
type LeaseKind struct {
	// Kind.Life frees a lease whose holder is alive but no longer renews it.
	Kind
	// Guard is the first argument of Tx.Lock in Claim. All nodes must use the same one, so it must not change.
	// Keep ignores it.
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
	if kind.Candidates == nil || kind.Takeover.Stagger <= 0 || kind.Life <= 0 {
		panic("store: the leases for " + kind.Name + " need Candidates, a Stagger and a Life")
	}
	return &Leases{kind: kind, cfg: &s.cfg, table: NewTable[*wrapperspb.StringValue](s, kind.Kind, nil)}
}

// Lease lets one node at a time do a task: a single one with Claim, or a continuous one with Keep. Leases work without
// a quorum, so each side of a partition can have a holder. The later claim wins when the partition ends.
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

// Holder returns the node that holds the lease, or "" if it is vacant.
func (l *Lease) Holder() string {
	entry, held := l.table.Get(l.id)
	if !held || l.cfg.Cluster.Health(entry.Value).DownFor(l.kind.HolderTimeout, time.Now()) {
		return ""
	}
	return entry.Value
}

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
	if l.cfg.Raft.Quorum() {
		claimed, err := l.commitClaim(ctx)
		if err == nil {
			l.StopWaiting()
			return claimed
		}
	}
	taken := l.OtherHolder() != ""
	if taken || l.waitingSince.IsZero() {
		l.waitingSince = time.Now()
	}
	if taken || time.Since(l.waitingSince) < l.kind.Takeover.Wait(l.turn()) {
		return false
	}
	l.StopWaiting()
	_ = l.Renew(l.kind.Life) // a full table must not prevent the task
	return true
}

func (l *Lease) commitClaim(ctx context.Context) (bool, error) {
	return Transact(ctx, l.table.store, func(tx *Tx) (bool, error) {
		err := tx.Lock(ctx, l.kind.Guard, l.id)
		if err != nil || l.OtherHolder() != "" {
			return false, err
		}
		return true, l.table.CommitIn(ctx, tx, l.id, wrapperspb.String(l.self))
	})
}

func (l *Lease) turn() int { return l.cfg.Cluster.Turn(l.kind.Candidates(l.cfg.Cluster)) }

// StopWaiting ends a series of calls to Claim, so that its wait does not count towards the next series.
func (l *Lease) StopWaiting() { l.waitingSince = time.Time{} }

// Renew makes this node the holder for d from now. It fails only if the table is full.
func (l *Lease) Renew(d time.Duration) error {
	return l.table.PutFor(l.id, wrapperspb.String(l.self), d)
}

// Release leaves the lease to the other nodes, unless one of them has taken it already.
func (l *Lease) Release() {
	if l.Holder() == l.self {
		l.table.Delete(l.id)
	}
}
