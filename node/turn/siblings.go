package turn

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster"
	"maille/node/feature"
	"maille/relay/fault"
)

// addressesMethod takes an https.domain. A node that has the same one returns its media addresses, separated by spaces.
const addressesMethod cluster.Method[*wrapperspb.StringValue, *wrapperspb.StringValue] = "turn.MediaAddresses"

const (
	// siblingTimeout limits one query. It allows for a TLS handshake on a long path.
	siblingTimeout = 3 * time.Second
	// siblingRetryInterval is the pause after a failed query. A link can open before gossip knows the node's address.
	siblingRetryInterval = 500 * time.Millisecond
)

// Siblings tracks the media addresses of the nodes that share this node's https.domain. DNS decides which of them a TURN
// client reaches, so each relays to all the others.
type Siblings struct {
	deps      feature.Deps
	domain    string
	addresses atomic.Pointer[[]netip.AddrPort]
	pending   sync.Map      // the names of the nodes to query
	wake      chan struct{} // capacity 1; signals a new entry in pending
	stop      context.CancelFunc
	wg        sync.WaitGroup
}

// NewSiblings returns an empty set, and offers the addresses that own returns to the other nodes.
func NewSiblings(d feature.Deps, own func() []netip.AddrPort) *Siblings {
	s := &Siblings{deps: d, domain: strings.TrimSuffix(strings.ToLower(d.Config.HTTPS.Domain), "."), wake: make(chan struct{}, 1), stop: func() {}}
	s.addresses.Store(new([]netip.AddrPort))
	if s.domain == "" {
		return s
	}
	addressesMethod.Serve(d.Cluster, func(_ context.Context, _ cluster.Scope, domain *wrapperspb.StringValue) (*wrapperspb.StringValue, error) {
		if domain.Value != s.domain {
			return nil, cluster.ErrAbsent
		}
		var list []string
		for _, at := range own() {
			list = append(list, at.String())
		}
		return wrapperspb.String(strings.Join(list, " ")), nil
	})
	d.Cluster.OnChange(func(node string) {
		s.pending.Store(node, true)
		select {
		case s.wake <- struct{}{}:
		default:
		}
	})
	return s
}

// Addresses returns a list that the caller must not modify.
func (s *Siblings) Addresses() []netip.AddrPort { return *s.addresses.Load() }

// Start implements feature.Starter.
func (s *Siblings) Start() {
	var ctx context.Context
	ctx, s.stop = context.WithCancel(context.Background())
	byNode := make(map[string][]netip.AddrPort)
	s.deps.Faults.Loop(ctx, &s.wg, "TURN siblings", func() {
		for ctx.Err() == nil {
			var retry <-chan time.Time
			if !s.refresh(ctx, byNode) {
				retry = time.After(siblingRetryInterval)
			}
			select {
			case <-s.wake:
			case <-retry:
			case <-ctx.Done():
			}
		}
	})
}

// Close implements feature.Feature.
func (s *Siblings) Close() error {
	s.stop()
	s.wg.Wait()
	return nil
}

// refresh queries the pending nodes, and reports whether all have answered.
func (s *Siblings) refresh(ctx context.Context, byNode map[string][]netip.AddrPort) (complete bool) {
	var nodes []string
	for node := range s.pending.Range {
		s.pending.Delete(node)
		nodes = append(nodes, node.(string))
	}
	answers, errs := make([][]netip.AddrPort, len(nodes)), make([]error, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		s.deps.Faults.Unit(fault.Service, nil, "peer", node).Go(&calls, func() { answers[i], errs[i] = s.query(ctx, node) })
	}
	calls.Wait()
	for i, node := range nodes {
		switch {
		case errs[i] != nil:
			s.pending.Store(node, true)
		case answers[i] == nil:
			delete(byNode, node)
		default:
			byNode[node] = answers[i]
		}
	}
	s.addresses.Store(new(slices.Concat(slices.Collect(maps.Values(byNode))...)))
	return errors.Join(errs...) == nil
}

// query returns a node's media addresses, or nil if it is not a running sibling.
func (s *Siblings) query(ctx context.Context, node string) (out []netip.AddrPort, err error) {
	if !s.deps.Cluster.Health(node).Alive() {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, siblingTimeout)
	defer cancel()
	list, err := addressesMethod.Call(ctx, s.deps.Cluster, node, cluster.Scope{}, wrapperspb.String(s.domain))
	if errors.Is(err, cluster.ErrAbsent) {
		return nil, nil
	}
	for text := range strings.FieldsSeq(list.GetValue()) {
		if at, err := netip.ParseAddrPort(text); err == nil {
			out = append(out, at)
		}
	}
	return out, err
}
