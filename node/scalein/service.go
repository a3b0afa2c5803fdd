// Package scalein records which nodes have stopped on purpose, so that the alert rules in deploy/alerts.yaml can tell a
// planned scale-in from a failure.
//
// A stopped node cannot be scraped, and its last scrape cannot say whether its shutdown will complete. It therefore
// writes an entry to the store at the end of its shutdown, and the remaining nodes export that entry. A node that
// crashes, or is killed while it drains, writes none.
package scalein

import (
	"sync/atomic"
	"time"

	"maille/node/feature"
	"maille/node/store"
	scaleinpb "maille/proto/scalein"
)

// stopKind holds the stops by node name. The quota allows for an autoscaler that replaces 200 nodes five times a day. An
// entry outlives the day for which MailleNodeDown remembers a node.
var stopKind = store.Kind{Name: "stopped nodes", Prefix: "stopped-node/", MaxEntries: 1000, MaxBytes: 1 << 20, Life: 25 * time.Hour}

// Config describes this node.
type Config struct {
	// Elastic is true if the node has an enrolment credential.
	Elastic bool
	// Voter reports whether the node is a Raft voter.
	Voter func() bool
}

// Service records and exports the stops. It is safe for concurrent use.
type Service struct {
	deps  feature.Deps
	cfg   Config
	stops *store.Table[*scaleinpb.Stop]

	running         atomic.Bool // between Start and Close
	drained, failed atomic.Bool
}

// New returns a Service. It must be closed after the features that have work to hand over.
func New(d feature.Deps, cfg Config) *Service {
	s := &Service{deps: d, cfg: cfg, stops: store.NewTable[*scaleinpb.Stop](d.Store, stopKind, nil)}
	s.stops.Watch(func(node string) {
		if node == d.Cluster.Self() { // a node with an empty disk receives its entry after it has started
			s.retract()
		}
	})
	d.Metrics(NewMetrics(s.exported))
	return s
}

// Start deletes the entry of this node's previous stop, which would hide its next crash.
func (s *Service) Start() {
	s.running.Store(true)
	s.retract()
}

func (s *Service) retract() {
	if _, ok := s.stops.Get(s.deps.Cluster.Self()); ok && s.running.Load() {
		s.stops.Delete(s.deps.Cluster.Self())
	}
}

// SetDrained notes that an operator has drained or undrained this node. The drain that SIGTERM starts does not count,
// because every restart has one.
func (s *Service) SetDrained(drained bool) { s.drained.Store(drained) }

// SetFailed notes that this node is about to shut down because of an error.
func (s *Service) SetFailed() { s.failed.Store(true) }

// Close records this node's stop. The store sends the entry to the other nodes before it closes.
func (s *Service) Close() error {
	if !s.running.Swap(false) || s.failed.Load() || len(s.deps.Cluster.Peers()) == 0 {
		return nil
	}
	cause := scaleinpb.Stop_STOPPED
	if s.drained.Load() {
		cause = scaleinpb.Stop_DRAINED
	} else if s.cfg.Elastic {
		cause = scaleinpb.Stop_ELASTIC
	}
	if err := s.record(s.deps.Cluster.Self(), s.deps.Config.Region, cause); err != nil {
		s.deps.Log.Warn("failed to record this node's stop, which will raise MailleNodeDown", "err", err)
	}
	return nil
}

// Region returns the region of a node that has stopped within the last day. Placement forgets such a node sooner.
func (s *Service) Region(node string) (region string, stopped bool) {
	stop, ok := s.stops.Get(node)
	return stop.GetRegion(), ok
}

// Removed records that an operator has removed a node.
func (s *Service) Removed(node, region string) error {
	return s.record(node, region, scaleinpb.Stop_REMOVED)
}

func (s *Service) record(node, region string, cause scaleinpb.Stop_Cause) error {
	return s.stops.Put(node, &scaleinpb.Stop{Cause: cause, Region: region, AtMs: time.Now().UnixMilli()})
}
