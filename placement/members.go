package placement

import (
	"context"
	"slices"
	"time"

	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/placement/policy"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const (
	// minVoters is the number below which stopping nodes does not shrink the voters. With fewer, a single disk would hold
	// the only copy of a commit, and the cluster could not restart without that one node.
	minVoters = 3
	// settleTime is how long a node must have been visible in gossip before it may become a voter.
	settleTime = 10 * time.Second
	// maxLag is the maximum number of log entries by which a server may trail the leader when it is promoted to voter.
	maxLag = 250
	// replaceVoterAfter is how long a voter must be missing before another server is promoted in its place.
	replaceVoterAfter = 30 * time.Second
	// removeAfter is how long a server must be missing before it is removed from Raft.
	removeAfter = 24 * time.Hour
)

// membershipChange is a single change to the Raft configuration. Changes are applied one at a time.
type membershipChange struct {
	apply  func(Log, context.Context, string, string) error
	action string
	server consensus.Server
	reason string
}

// membership holds the inputs from which the next membership change is computed.
//
// hashicorp/raft-autopilot does not fit here: it reacts only once a server has failed or left, which is too late when a
// majority stops together, and its built-in promoter makes every server a voter, so the choice by region would remain
// ours. minVoters and settleTime correspond to its MinQuorum and ServerStabilizationTime.
type membership struct {
	self     string
	applied  uint64 // last log index that the leader applied
	servers  []consensus.Server
	view     view.Snapshot
	observed observed
	recorded *state.State // nil in tests that have no node records
}

// removed reports whether an operator has removed the named node from the cluster. It is called for nodes that are
// not running. The leader itself records a departure only after the node has lost its vote.
func (m membership) removed(name string) bool {
	return m.recorded != nil && m.recorded.Node(name).GetState() == meshpb.NodeState_NODE_STATE_LEFT
}

// next returns the most urgent change, if any. It has no side effects. Servers whose store was replaced are removed
// first, because their ID will never be used again. New servers join as non-voters and are promoted once they have
// caught up with the log.
func (m membership) next() (membershipChange, bool) {
	for _, s := range m.servers {
		if s.Name == m.self {
			continue
		}
		n, ok := m.view.Node(s.Name)
		switch {
		case m.left(s.Name) && !s.Voter: // nextVoter decides whether the cluster can do without its vote
			return membershipChange{Log.RemoveServer, "remove", s, "left"}, true
		case ok && n.Incarnation != "" && n.Incarnation != s.Incarnation:
			return membershipChange{Log.RemoveServer, "remove", s, "restarted with a new store"}, true
		case !m.running(s.Name) && m.removed(s.Name) && m.quorumWithout(s):
			return membershipChange{Log.RemoveServer, "remove", s, "removed by an operator"}, true
		case !ok && m.observed.missingFor(s.Name) >= removeAfter && m.quorumWithout(s):
			return membershipChange{Log.RemoveServer, "remove", s, "missing for too long"}, true
		}
	}
	for _, n := range m.view.Nodes {
		if n.State != view.Left && n.Incarnation != "" && !m.has(n.Name) {
			return membershipChange{Log.AddNonvoter, "add", consensus.Server{Name: n.Name, Incarnation: n.Incarnation}, "new"}, true
		}
	}
	return m.nextVoter()
}

// nextVoter returns the next step towards wantedVoters. Promotions come first, and running voters are demoted last, so
// that no step lowers the number of failures that the cluster tolerates.
func (m membership) nextVoter() (membershipChange, bool) {
	want := m.wantedVoters()
	if countFunc(want, m.staying) <= len(want)/2 {
		return membershipChange{}, false // the quorum is lost either way, and returns with any majority of today's voters
	}
	complete := true
	var surplus []consensus.Server
	for _, s := range m.servers {
		switch wanted := slices.Contains(want, s.Name); {
		case wanted && !s.Voter && m.ready(s):
			return membershipChange{Log.AddVoter, "promote", s, "replaces a voter, or spreads the voters across regions"}, true
		case wanted && !s.Voter:
			complete = false
		case !wanted && s.Voter && s.Name != m.self:
			surplus = append(surplus, s)
		}
	}
	if !complete {
		return membershipChange{}, false // demoting now would leave too few voters
	}
	for _, s := range surplus {
		if !m.staying(s.Name) && m.quorumWithout(s) {
			return membershipChange{Log.Demote, "demote", s, "is stopping or not running"}, true
		}
	}
	for _, s := range m.servers {
		switch {
		case !m.staying(s.Name) || !slices.Contains(want, s.Name):
		case !m.staying(m.self):
			return membershipChange{Log.Transfer, "transfer", s, "the leader is stopping"}, true
		case !slices.Contains(want, m.self) && policy.RegionDistances(m.view).Central(m.region(s.Name), true):
			return membershipChange{Log.Transfer, "transfer", s, "the leader's region is remote"}, true
		}
	}
	if len(surplus) > 0 {
		return membershipChange{Log.Demote, "demote", surplus[0], "other servers spread the voters better, or are more central"}, true
	}
	return membershipChange{}, false
}

func countFunc[T any](all []T, match func(T) bool) (n int) {
	for _, t := range all {
		if match(t) {
			n++
		}
	}
	return n
}

// running reports whether a node takes part in Raft, even if it is stopping.
func (m membership) running(name string) bool {
	n, ok := m.view.Node(name)
	return ok && n.State != view.Left
}

// staying reports whether a node is running and has not started to resign.
func (m membership) staying(name string) bool {
	n, _ := m.view.Node(name)
	return m.running(name) && n.Voter
}

// left reports whether a node has shut down cleanly.
func (m membership) left(name string) bool {
	if n, ok := m.view.Node(name); ok {
		return n.State == view.Left
	}
	return m.observed.presences[name].left
}

// stopped reports whether a node has started or finished a clean shutdown.
func (m membership) stopped(name string) bool {
	return m.left(name) || m.running(name) && !m.staying(name)
}

// handingOver reports whether a stopped node still has a vote.
func (m membership) handingOver() bool {
	return slices.ContainsFunc(m.servers, func(s consensus.Server) bool { return s.Voter && m.stopped(s.Name) })
}

func (m membership) votes(name string) bool {
	return slices.ContainsFunc(m.servers, func(s consensus.Server) bool { return s.Voter && s.Name == name })
}

func (m membership) has(name string) bool {
	return slices.ContainsFunc(m.servers, func(s consensus.Server) bool { return s.Name == name })
}

// ready reports whether a server may become a voter now. A handover cannot wait for settleTime.
func (m membership) ready(s consensus.Server) bool {
	rep, ok := m.observed.nodeReports[s.Name]
	return ok && fresh(rep.at, m.observed.now, reportTTL) && rep.incarnation == s.Incarnation &&
		rep.applied+maxLag >= m.applied && (m.observed.presentFor(s.Name) >= settleTime || m.handingOver())
}

// quorumWithout reports whether a majority of the voters other than s is alive.
func (m membership) quorumWithout(s consensus.Server) bool {
	voters, alive := 0, 0
	for _, o := range m.servers {
		if o.Voter && o.Name != s.Name {
			voters++
			if m.running(o.Name) {
				alive++
			}
		}
	}
	return alive > voters/2
}

// wantedVoters returns the desired set of voters: an odd number of servers, at most policy.MaxVoters, spread across the
// regions. It prefers live servers, then central regions, and then current voters. Missing voters still count toward
// the size of the set, so that losing a node does not leave the cluster with fewer voters and lower fault tolerance.
// Stopped voters count only toward minVoters.
func (m membership) wantedVoters() []string {
	voters := countFunc(m.servers, func(s consensus.Server) bool { return s.Voter })
	handover := m.handingOver()
	// A briefly missing voter keeps its place, unless the set is changing anyway.
	changing := handover || voters%2 == 0 || voters > policy.MaxVoters
	var (
		candidates       []policy.Candidate
		missing, stopped []string
	)
	distances := policy.RegionDistances(m.view)
	for _, s := range m.servers {
		switch {
		case !s.Voter && (!m.staying(s.Name) || handover && !m.ready(s)):
		case m.stopped(s.Name) && voters > 1:
			stopped = append(stopped, s.Name)
		case m.running(s.Name) || !changing && m.observed.missingFor(s.Name) < replaceVoterAfter:
			region := m.region(s.Name)
			candidates = append(candidates, policy.Candidate{
				Name: s.Name, Region: region, Central: distances.Central(region, s.Voter), Votes: s.Voter, Leads: s.Name == m.self,
			})
		default:
			missing = append(missing, s.Name)
		}
	}
	members := len(candidates) + len(missing)
	size := policy.VoterCount(max(members, min(members+len(stopped), minVoters)))
	if len(candidates) <= size/2 && handover {
		size = min(size, minVoters) // a smaller set may still have a majority
	}
	return slices.Concat(policy.SpreadVoters(candidates, size), missing, stopped)[:size]
}

// region returns a node's region, even if gossip has dropped the node.
func (m membership) region(name string) string {
	n, _ := m.view.Node(name)
	if n.Region == "" && m.recorded != nil {
		return m.recorded.Node(name).GetRegion()
	}
	return n.Region
}

const (
	// leaderRTTRatio is the threshold for a leadership transfer: the candidate's median RTT must be below this fraction
	// of the current leader's.
	leaderRTTRatio = 0.7
	// leaderMinRTT is the median RTT below which a leadership transfer would make no noticeable difference.
	leaderMinRTT = 10 * time.Millisecond
)

// betterLeader returns the voter with the lowest median RTT to all nodes, if that RTT is significantly lower than the
// current leader's.
func (m membership) betterLeader() (consensus.Server, bool) {
	mine, ok := policy.MedianRTT(m.view, m.self)
	if !ok || mine < leaderMinRTT {
		return consensus.Server{}, false
	}
	best, found := consensus.Server{}, false
	limit := time.Duration(float64(mine) * leaderRTTRatio)
	for _, s := range m.servers {
		n, ok := m.view.Node(s.Name)
		if !s.Voter || s.Name == m.self || !ok || n.State != view.Serving || !m.ready(s) {
			continue
		}
		if d, ok := policy.MedianRTT(m.view, s.Name); ok && d < limit {
			best, found, limit = s, true, d
		}
	}
	return best, found
}

// longestVoterRTT returns the highest known RTT between any two voters, capped at maxRTT.
func longestVoterRTT(v view.Snapshot, servers []consensus.Server) time.Duration {
	var d time.Duration
	for i, a := range servers {
		for _, b := range servers[:i] {
			if a.Voter && b.Voter {
				d = max(d, v.RTT[view.Pair(a.Name, b.Name)])
			}
		}
	}
	return min(d, maxRTT)
}

// maxRTT is the highest RTT that Raft's timeouts adapt to, roughly the time a packet needs to circle the globe twice.
// It prevents a bogus value from gossip from making elections arbitrarily slow.
const maxRTT = 600 * time.Millisecond
