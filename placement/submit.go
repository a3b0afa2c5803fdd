package placement

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// noQuorumTimeout is how long a request waits before failing when there is clearly no quorum.
	noQuorumTimeout = 2 * time.Second
	// requestTimeout is the overall timeout for a request. It allows for detecting a dead leader (up to two heartbeat
	// timeouts), electing a new one (up to two more), and committing the command.
	requestTimeout = 5 * time.Second
	// attemptTimeout is the timeout for a single call to the leader. It allows for a commit with a 300 ms RTT and slow
	// disks.
	attemptTimeout = 2 * time.Second
	// relayTimeout is the timeout for a call relayed through another node. It allows for two hops and a commit, each
	// with a 300 ms RTT.
	relayTimeout = time.Second
	// retryDelay is the delay between attempts. A leadership change triggers an immediate retry.
	retryDelay = 100 * time.Millisecond
	// catchUpTimeout limits how long a response is delayed while this node catches up with the leader. A node in
	// contact with the leader needs one disk write to catch up, or 100 ms plus half an RTT if the commit announcement
	// is lost. If a slow disk exceeds the timeout, the node responds anyway, because a stale view is better than no
	// response.
	catchUpTimeout = 500 * time.Millisecond
)

// Submit commits a command through the leader and returns its result. If the command is rejected, the error is an
// *Error. The leader sets the command's timestamp. Submit returns within 5 s, after this node has also applied the
// command or has given up waiting for it.
func (s *Service) Submit(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error) {
	if cmd.GetUpdateRoom() != nil || cmd.GetWriteEntries().GetOverwrite() { // applied twice, these would undo later writes
		cmd = &meshpb.Command{Id: cmp.Or(cmd.Id, rand.Uint64()), Body: cmd.Body}
	}
	var res *meshpb.Result
	err := s.withLeader(ctx, func(ctx context.Context, to route) (err error) {
		res, err = s.submitTo(ctx, to, cmd)
		return err
	}, fallback{})
	s.CatchUp(ctx, res.GetIndex())
	return res, err
}

// CatchUp waits until this node has applied the log up to an index that another node has applied. It gives up after
// catchUpTimeout, and returns immediately if this node has no contact with the leader.
func (s *Service) CatchUp(ctx context.Context, index uint64) {
	if s.log.State().Index() >= index || !s.log.Quorum() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if !s.log.Await(ctx, index) {
		s.logger.Debug("this node is behind the leader", "index", index, "applied", s.log.State().Index())
	}
}

func (s *Service) submitTo(ctx context.Context, to route, cmd *meshpb.Command) (*meshpb.Result, error) {
	if to.node == s.cfg.Self {
		return s.apply(ctx, cmd)
	}
	r, err := s.cfg.Forward.Submit(ctx, to.node, &meshpb.SubmitRequest{Command: cmd, Relay: to.relay})
	if awaitsFormat(err) {
		return nil, &Error{Kind: meshpb.Error_NOT_LEADER, Message: "the leader has not set the store format yet"}
	}
	if err != nil {
		return nil, err
	}
	return r.GetResult(), resultError(r.GetResult())
}

// fallback holds functions that handle a request without a leader. Each reports whether it succeeded, and may be nil.
type fallback struct {
	early func() bool // called as soon as it is clear that this node has no leader
	late  func() bool // called if other nodes cannot reach a leader either
}

// withLeader calls try with a route to the leader. It retries on retryable errors until a fallback succeeds or it is
// clear that there is no leader. All errors are of type *Error.
func (s *Service) withLeader(ctx context.Context, try func(context.Context, route) error, otherwise fallback) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	start := s.now()
	hint := ""
	for attempt := 0; ; attempt++ {
		changes := s.log.Changes()
		tried, err := s.tryLeader(ctx, hint, try)
		if err == nil {
			return nil
		}
		e := toError(err)
		if !retryable(e) {
			return e
		}
		noLeader := s.log.Leaderless() >= s.log.Timings().ElectionBudget()
		if (noLeader || ctx.Err() != nil) && otherwise.early != nil && otherwise.early() {
			return nil
		}
		if leader := s.log.Leader(); (leader == "" || leader == tried) && e.Kind == meshpb.Error_NO_QUORUM && ctx.Err() == nil {
			if tried != "" {
				s.setUnreachable(tried)
			}
			if err := s.tryRelay(ctx, leader, attempt, try); !retryable(err) {
				return err
			}
		}
		late := ctx.Err() != nil || noLeader && s.now().Sub(start) >= noQuorumTimeout
		if (late || noLeader && attempt+1 >= len(s.relays())) && otherwise.late != nil && otherwise.late() {
			return nil
		}
		if late {
			if e.Kind != meshpb.Error_NO_QUORUM {
				e = &Error{Kind: meshpb.Error_NO_QUORUM, Message: e.Error()}
			}
			return e
		}
		if hint = e.Leader; hint == s.cfg.Self {
			hint = ""
		}
		select {
		case <-changes:
			hint = ""
		case <-time.After(retryDelay):
		case <-ctx.Done():
		}
	}
}

// route is the next hop of a request for the leader: either the leader itself or a node that relays the request.
type route struct {
	node  string
	relay bool
}

// tryLeader calls try with a route to the leader, or to hint if it is set. It also returns the node it tried, or "" if
// no leader is known.
func (s *Service) tryLeader(ctx context.Context, hint string, try func(context.Context, route) error) (string, error) {
	if s.log.IsLeader() {
		return s.cfg.Self, try(ctx, route{node: s.cfg.Self})
	}
	leader := hint
	if leader == "" {
		leader = s.log.Leader()
	}
	if leader == "" || leader == s.cfg.Self {
		return "", &Error{Kind: meshpb.Error_NO_QUORUM, Message: "no leader"}
	}
	ctx, cancel := s.leaderContext(ctx, leader, attemptTimeout)
	defer cancel()
	return leader, try(ctx, route{node: leader})
}

// tryRelay sends the request through another node, because only this node's link to the leader may be down. Each
// attempt tries one node, starting with the nearest.
func (s *Service) tryRelay(ctx context.Context, leader string, attempt int, try func(context.Context, route) error) error {
	relays := s.relays()
	if len(relays) == 0 {
		return ErrNoQuorum
	}
	ctx, cancel := s.leaderContext(ctx, leader, relayTimeout)
	defer cancel()
	if err := try(ctx, route{node: relays[attempt%len(relays)], relay: true}); err != nil {
		return toError(err)
	}
	return nil
}

func (s *Service) setUnreachable(leader string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unreachable = leader
}

// relays returns the nodes that might reach the leader when this node cannot, nearest first.
func (s *Service) relays() []string {
	s.mu.Lock()
	unreachable := s.unreachable
	s.mu.Unlock()
	v := s.View()
	var relays []string
	for _, n := range v.Nodes {
		if n.Name != s.cfg.Self && n.Name != unreachable && n.State != view.Left {
			relays = append(relays, n.Name)
		}
	}
	distance := func(node string) time.Duration {
		if d, ok := v.RTT[view.Pair(s.cfg.Self, node)]; ok {
			return d
		}
		return maxRTT
	}
	slices.SortStableFunc(relays, func(a, b string) int { return cmp.Compare(distance(a), distance(b)) })
	return relays
}

// leaderContext returns a context that is cancelled when another node becomes the leader, so that a call to a dead
// leader does not outlast the election.
func (s *Service) leaderContext(ctx context.Context, leader string, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	before := s.log.Leader()
	fault.Critical(nil, func() {
		for {
			changes := s.log.Changes()
			if now := s.log.Leader(); now != before && now != "" && now != leader {
				cancel()
			}
			select {
			case <-changes:
			case <-ctx.Done():
				return
			}
		}
	})
	return ctx, cancel
}

// apply sets the timestamp of cmd from this leader's clock and commits the command.
func (s *Service) apply(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error) {
	if cmd.GetBody() == nil {
		return nil, &Error{Kind: meshpb.Error_INVALID, Message: "empty command"}
	}
	res, err := s.propose(ctx, &meshpb.Command{NowMs: s.now().UnixMilli(), Id: cmd.GetId(), Body: cmd.GetBody()})
	if err != nil {
		return nil, toError(err)
	}
	return res, resultError(res)
}

// SetState records the state of this node in Raft.
func (s *Service) SetState(ctx context.Context, st view.State) error {
	s.draining.Store(st == view.Draining)
	self, _ := s.cfg.View().Node(s.cfg.Self)
	_, err := s.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_SetNode{SetNode: &meshpb.SetNode{
		Node:        s.cfg.Self,
		Incarnation: s.log.Incarnation(),
		State:       meshpb.NodeState(st),
		Region:      self.Region,
	}}})
	return err
}
