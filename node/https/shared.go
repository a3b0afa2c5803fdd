package https

import (
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster"
	"maille/node/feature"
	"maille/node/store"
)

// leaseSlack is the time that a lease allows beyond its holder's next step, for clock skew.
const leaseSlack = time.Minute

// The quotas allow for two names on each of a thousand nodes. A certificate's entry expires with it.
var (
	certificateKind = store.Kind{Name: "HTTPS certificates", Prefix: "https/certificate/", MaxEntries: 2000, MaxBytes: 16 << 20, Operator: true, Life: store.Forever}
	leaseKind       = store.LeaseKind{
		Kind: store.Kind{
			Name: "HTTPS orders", Prefix: "https/order/", MaxEntries: 2000, MaxBytes: 1 << 20, Operator: true,
			Life: orderTimeout + leaseSlack,
		},
		Guard:         "https",
		HolderTimeout: 10 * time.Second, // a starting node needs that time to open its links
		// The delay gives a quorum time to form.
		Takeover:   cluster.Takeover{Delay: 15 * time.Second, Stagger: 2 * time.Second},
		Candidates: (*cluster.Cluster).Nodes,
	}
)

// tables holds the cluster's ACME state, by CA and host name.
type tables struct {
	certificates *store.Table[*wrapperspb.BytesValue] // the chain and its key, in PEM format
	leases       *store.Leases
}

func openTables(d feature.Deps) tables {
	return tables{
		certificates: store.NewTable[*wrapperspb.BytesValue](d.Store, certificateKind, nil),
		leases:       store.NewLeases(d.Store, leaseKind),
	}
}

// shared is the state of one host name. Its lease lets one node at a time place orders, so that the nodes neither replace
// each other's challenges nor multiply the attempts that count against the CA's rate limits.
type shared struct {
	tables
	id      string
	changed chan struct{} // capacity 1; signals a new certificate
	lease   *store.Lease
}

func (t tables) share(s storage, name string) *shared {
	out := &shared{tables: t, id: s.caID() + "/" + name, changed: make(chan struct{}, 1)}
	out.lease = t.leases.For(out.id)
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
