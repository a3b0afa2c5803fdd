package standalone

import (
	"context"
	"sync"
	"time"

	"maille/mesh/identity"
	"maille/node/feature"
	adminpb "maille/proto/admin"
)

// renewInterval is how often a running node checks whether its certificates are due.
const renewInterval = time.Hour

// Members is the node's view of the cluster. *cluster.Mesh implements it.
type Members interface {
	// Size returns the number of nodes, including this one and those that are down.
	Size() int
	OnMembers(func())
}

// Service looks after the identity of a running standalone node: it renews the certificates, and records that other
// nodes have joined. On any node, it reports a CA key that should have been exported.
type Service struct {
	deps    feature.Deps
	members Members
	changed chan struct{}   // capacity 1; signals a change of members
	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	wg      sync.WaitGroup
}

// New returns a Service and registers its problems.
func New(d feature.Deps, members Members) *Service {
	s := &Service{deps: d, members: members, changed: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	members.OnMembers(func() {
		select {
		case s.changed <- struct{}{}:
		default:
		}
	})
	d.Problems(s.problems)
	return s
}

// Start implements feature.Starter.
func (s *Service) Start() {
	if s.deps.Config.Standalone() {
		s.deps.Faults.Loop(s.ctx, &s.wg, "standalone", s.run)
	}
}

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.cancel()
	s.wg.Wait()
	return nil
}

func (s *Service) run() {
	cfg, log := s.deps.Config, s.deps.Log
	tick := time.NewTicker(renewInterval)
	defer tick.Stop()
	marked := grown(cfg)
	for {
		select {
		case <-s.ctx.Done():
			return
		case now := <-tick.C:
			if renewed, err := renew(cfg, now); err != nil {
				log.Error("failed to renew this node's certificate; retrying in an hour", "err", err)
			} else if renewed {
				log.Info("certificate renewed")
			}
		case <-s.changed:
		}
		if !marked && s.members.Size() > 1 {
			err := writeDurably(cfg.IdentityDir(), grownFile, []byte("Other nodes have joined, so this node never bootstraps a cluster again.\n"))
			if marked = err == nil; !marked {
				log.Error("failed to record that other nodes have joined", "err", err)
			}
		}
	}
}

func (s *Service) problems() []*adminpb.Problem {
	cfg := s.deps.Config
	if s.members.Size() < 2 || !identity.HasCAKey(cfg.CertsDir) {
		return nil
	}
	return []*adminpb.Problem{{
		Node: cfg.Name, Text: "holds the CA key: anyone who breaks into it can enrol nodes and operators",
		Next: "once all new nodes have joined, run on " + cfg.Name + ":  maille cert export ca",
	}}
}
