package placement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/placement/policy"
	meshpb "maille/proto/mesh"
)

const (
	// bootstrapInterval is how often a node that is not in a cluster tries to bootstrap or join one.
	bootstrapInterval = 500 * time.Millisecond
	// statusTimeout is the timeout for a single Status call.
	statusTimeout = 2 * time.Second
	// notJoinedWarnInterval is how often a node that is not in a cluster logs a warning with troubleshooting hints.
	notJoinedWarnInterval = 30 * time.Second
)

// initialServers returns the Raft servers of a new cluster: the first expect voter-eligible nodes in name order. It
// returns nil if gossip has not discovered that many yet.
func initialServers(v view.Snapshot, expect int) []consensus.Server {
	var eligible []policy.Candidate
	incarnations := map[string]string{}
	for _, n := range v.Nodes {
		if n.Voter && n.State == view.Serving && n.Incarnation != "" && len(eligible) < expect {
			eligible = append(eligible, policy.Candidate{Name: n.Name, Region: n.Region})
			incarnations[n.Name] = n.Incarnation
		}
	}
	if len(eligible) < expect {
		return nil
	}
	voting := policy.SpreadVoters(eligible, policy.VoterCount(expect))
	var out []consensus.Server
	for _, w := range eligible {
		out = append(out, consensus.Server{Name: w.Name, Incarnation: incarnations[w.Name], Voter: slices.Contains(voting, w.Name)})
	}
	slices.SortFunc(out, func(a, b consensus.Server) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// bootstrap blocks until this node is part of a cluster. Exactly one node bootstraps a new cluster: the first voter
// among the initial servers. It does so only after every node known through gossip has confirmed that it is not in a
// cluster and has promised not to form one with another node. The other nodes receive their configuration from it. As a
// result, nodes with different views of the network cannot bootstrap two clusters with overlapping servers, and a node
// that lost its store does not bootstrap a second cluster.
func (s *Service) bootstrap(ctx context.Context) {
	tick := time.NewTicker(bootstrapInterval)
	defer tick.Stop()
	defer s.waiting.Store(nil)
	var reason string
	since := s.now()
	for !s.log.Initialised() {
		err := s.tryBootstrap(ctx)
		if err != nil && err.Error() != reason {
			reason = err.Error()
			s.waiting.Store(new(reason))
			s.logger.Info("not starting a cluster yet", "why", err)
		}
		if now := s.now(); now.Sub(since) >= notJoinedWarnInterval {
			since = now
			s.logger.Warn("still not part of a cluster", "why", reason, "hint", notJoinedHint(s.cfg.View()))
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// Waiting returns the reason why this node is not in a cluster yet, and a troubleshooting hint. Both are empty once it
// has joined.
func (s *Service) Waiting() (why, hint string) {
	if reason := s.waiting.Load(); reason != nil && !s.log.Initialised() {
		return *reason, notJoinedHint(s.cfg.View())
	}
	return "", ""
}

// notJoinedHint returns a troubleshooting hint, which depends on whether gossip has discovered other nodes.
func notJoinedHint(v view.Snapshot) string {
	if len(v.Nodes) < 2 {
		return "no other nodes discovered; check the seeds, gossip_keys and cluster settings, and that the gossip port is open for both TCP and UDP"
	}
	return "other nodes were discovered but have not added this node; if this persists, check that its certificate was issued by the same CA, that the cluster port is open and, for a new cluster, the bootstrap_expect setting"
}

func (s *Service) tryBootstrap(ctx context.Context) error {
	if s.cfg.BootstrapExpect <= 0 {
		return errors.New("waiting for the leader to add this node")
	}
	v := s.cfg.View()
	servers := initialServers(v, s.cfg.BootstrapExpect)
	if servers == nil {
		return fmt.Errorf("waiting for %d nodes", s.cfg.BootstrapExpect)
	}
	first := servers[slices.IndexFunc(servers, func(c consensus.Server) bool { return c.Voter })]
	if first.Name != s.cfg.Self || first.Incarnation != s.log.Incarnation() {
		return fmt.Errorf("waiting for %s to bootstrap the cluster", first.Name)
	}
	if err := s.checkAllNodes(ctx, v, ""); err != nil {
		return err
	}
	// Request promises only after the check above has passed, so that a node that cannot bootstrap the cluster does not
	// hold promises that would delay other nodes.
	ctx, cancel := context.WithTimeout(ctx, promiseTTL/2)
	defer cancel()
	if err := s.checkAllNodes(ctx, v, s.cfg.Self); err != nil {
		return err
	}
	s.logger.Info("starting a cluster", "servers", servers, "damaged", s.log.Damaged())
	return s.log.Bootstrap(servers)
}

// checkAllNodes returns nil if no node is in a cluster and, when starter is set, every node has promised to form a
// cluster only with starter. All nodes, including this one, are queried in name order, so that when two nodes request
// promises concurrently, one of them gets them all.
func (s *Service) checkAllNodes(ctx context.Context, v view.Snapshot, starter string) error {
	for _, n := range v.Nodes {
		if n.State == view.Left {
			continue
		}
		var promised string
		if n.Name == s.cfg.Self {
			promised = s.promise.request(starter, s.now())
		} else {
			res, err := s.status(ctx, n.Name, starter)
			switch {
			case err != nil:
				return fmt.Errorf("%s is not responding: %w", n.Name, err)
			case res.GetInitialised():
				return fmt.Errorf("%s is already in a cluster; waiting for its leader to add this node", n.Name)
			case res.GetIncarnation() != n.Incarnation:
				return fmt.Errorf("%s has just restarted", n.Name)
			}
			promised = res.GetPromised()
		}
		if promised != starter {
			return fmt.Errorf("%s is bootstrapping a cluster with %s", n.Name, promised)
		}
	}
	return nil
}

// promiseTTL is how long a promise is binding. It gives a new cluster time to elect a leader, which then sends the
// configuration to the other nodes.
const promiseTTL = 30 * time.Second

// promise records this node's agreement to bootstrap a cluster with one particular node and no other.
type promise struct {
	mu     sync.Mutex
	holder string    // guarded by mu
	at     time.Time // guarded by mu
}

// request grants the promise to starter unless another node holds an unexpired one. It returns the current holder.
func (p *promise) request(starter string, now time.Time) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if starter == "" {
		return ""
	}
	if p.holder == starter || now.Sub(p.at) >= promiseTTL {
		p.holder, p.at = starter, now
	}
	return p.holder
}

func (s *Service) status(ctx context.Context, node, starter string) (*meshpb.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	return s.cfg.Forward.Status(ctx, node, &meshpb.StatusRequest{Starter: starter})
}
