package https

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster"
	"maille/node/feature"
	"maille/node/store"
)

const (
	// leaseSlack is the time that a lease allows beyond its holder's next step, for clock skew.
	leaseSlack = time.Minute
	// holderTimeout is how long a lease's holder must be down before another node takes over. A starting node needs that
	// time to open its links.
	holderTimeout = 10 * time.Second
	// quorumTimeout is how long a node waits for a quorum before it takes a provisional lease. Each node waits for
	// quorumStagger longer than the one before it, and so sees that one's lease.
	quorumTimeout = 15 * time.Second
	quorumStagger = 2 * time.Second
)

// The quotas allow for two names on each of a thousand nodes. A certificate's entry expires with it.
var (
	certificateKind = store.Kind{Name: "HTTPS certificates", Prefix: "https/certificate/", MaxEntries: 2000, MaxBytes: 16 << 20, Operator: true, Life: store.Forever}
	leaseKind       = store.Kind{Name: "HTTPS orders", Prefix: "https/order/", MaxEntries: 2000, MaxBytes: 1 << 20, Operator: true, Life: orderTimeout + leaseSlack}
)

// tables holds the cluster's ACME state, by CA and host name.
type tables struct {
	cluster      *cluster.Cluster
	raft         cluster.Log
	store        *store.Store
	certificates *store.Table[*wrapperspb.BytesValue]  // the chain and its key, in PEM format
	leases       *store.Table[*wrapperspb.StringValue] // the node that may place orders
}

func openTables(d feature.Deps) tables {
	return tables{
		cluster: d.Cluster, raft: d.Raft, store: d.Store,
		certificates: store.NewTable[*wrapperspb.BytesValue](d.Store, certificateKind, nil),
		leases:       store.NewTable[*wrapperspb.StringValue](d.Store, leaseKind, nil),
	}
}

// shared is the state of one host name. Its lease lets one node at a time place orders, so that the nodes neither replace
// each other's challenges nor multiply the attempts that count against the CA's rate limits.
type shared struct {
	tables
	id      string
	changed chan struct{} // capacity 1; signals a new certificate
	// leaderless is when acquire first found no quorum, or zero.
	leaderless time.Time
}

func (t tables) share(s storage, name string) *shared {
	out := &shared{tables: t, id: s.caID() + "/" + name, changed: make(chan struct{}, 1)}
	t.certificates.Watch(func(id string) {
		if id == out.id {
			select {
			case out.changed <- struct{}{}:
			default:
			}
		}
	})
	return out
}

// certificate returns the cluster's chain and key, or nil.
func (s *shared) certificate() []byte {
	entry, _ := s.certificates.Get(s.id)
	return entry.GetValue()
}

func (s *shared) publish(chainAndKey []byte, life time.Duration) error {
	return s.certificates.PutFor(s.id, wrapperspb.Bytes(chainAndKey), life)
}

// otherHolder returns the running node that holds the lease, or "" if this node may take it.
func (s *shared) otherHolder() string {
	lease, held := s.leases.Get(s.id)
	if !held || lease.Value == s.cluster.Self() {
		return ""
	}
	if since, down := s.cluster.DownSince(lease.Value); down && time.Since(since) >= holderTimeout {
		return ""
	}
	return lease.Value
}

// acquire tries to take the lease for one order. Committing it also brings a new node's store up to date.
func (s *shared) acquire(ctx context.Context) bool {
	if s.raft.Quorum() {
		acquired, err := store.Transact(ctx, s.store, func(tx *store.Tx) (bool, error) {
			if err := tx.Lock(ctx, "https", s.id); err != nil || s.otherHolder() != "" {
				return false, err
			}
			return true, s.leases.CommitIn(ctx, tx, s.id, wrapperspb.String(s.cluster.Self()))
		})
		if err == nil {
			s.leaderless = time.Time{}
			return acquired
		}
	}
	if s.leaderless.IsZero() || s.otherHolder() != "" {
		s.leaderless = time.Now()
	}
	rank := slices.Index(s.cluster.Succession(s.cluster.Nodes()), s.cluster.Self())
	if time.Since(s.leaderless) < quorumTimeout+time.Duration(rank)*quorumStagger {
		return false
	}
	s.leaderless = time.Time{}
	s.hold(leaseKind.Life)
	return true
}

// stopWaiting ends a series of calls to acquire, so that its wait for a quorum does not count towards the next renewal's.
func (s *shared) stopWaiting() { s.leaderless = time.Time{} }

// hold makes this node's lease end after d.
func (s *shared) hold(d time.Duration) {
	_ = s.leases.PutFor(s.id, wrapperspb.String(s.cluster.Self()), d) // a full table must not prevent a renewal
}

func (s *shared) release() { s.leases.Delete(s.id) }
