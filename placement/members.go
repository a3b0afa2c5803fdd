package placement

import (
	"cmp"
	"context"
	"slices"
	"time"

	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const (
	// maxVoters limits the number of voters, because every commit waits for a majority. With five voters a commit waits
	// for the third-fastest server; with seven it would wait for the fourth-fastest.
	maxVoters = 5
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
type membership struct {
	self     string
	applied  uint64 // last log index that the leader applied
	servers  []consensus.Server
	view     view.Snapshot
	observed observed
	recorded *state.State // nil in tests that have no node records
}

// removed reports whether an operator has removed the named node from the cluster. It is called for nodes that are
// missing from gossip.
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
		case ok && n.State == view.Left && m.quorumWithout(s): // otherwise its vote is needed when it restarts
			return membershipChange{Log.RemoveServer, "remove", s, "left"}, true
		case ok && n.Incarnation != "" && n.Incarnation != s.Incarnation:
			return membershipChange{Log.RemoveServer, "remove", s, "restarted with a new store"}, true
		case !ok && m.removed(s.Name) && m.quorumWithout(s):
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

func (m membership) nextVoter() (membershipChange, bool) {
	want := m.wantedVoters()
	complete := true
	for _, s := range m.servers {
		if s.Voter || !slices.Contains(want, s.Name) {
			continue
		}
		complete = false
		if m.ready(s) {
			return membershipChange{Log.AddVoter, "promote", s, "spreads the voters across regions"}, true
		}
	}
	if !complete {
		return membershipChange{}, false // demoting now would leave too few voters
	}
	for _, s := range m.servers {
		if s.Voter && s.Name != m.self && !slices.Contains(want, s.Name) {
			return membershipChange{Log.Demote, "demote", s, "other servers spread the voters better across regions"}, true
		}
	}
	return membershipChange{}, false
}

func (m membership) has(name string) bool {
	return slices.ContainsFunc(m.servers, func(s consensus.Server) bool { return s.Name == name })
}

// ready reports whether a server may become a voter now.
func (m membership) ready(s consensus.Server) bool {
	rep, ok := m.observed.nodeReports[s.Name]
	return ok && fresh(rep.at, m.observed.now, reportTTL) && rep.incarnation == s.Incarnation &&
		rep.applied+maxLag >= m.applied && m.observed.presentFor(s.Name) >= settleTime
}

// quorumWithout reports whether a majority of the voters other than s is alive.
func (m membership) quorumWithout(s consensus.Server) bool {
	voters, alive := 0, 0
	for _, o := range m.servers {
		if o.Voter && o.Name != s.Name {
			voters++
			if n, ok := m.view.Node(o.Name); ok && n.State != view.Left {
				alive++
			}
		}
	}
	return alive > voters/2
}

// wantedVoters returns the desired set of voters: an odd number of servers, at most maxVoters, spread across the
// regions. It prefers live servers and, among those, current voters. Missing voters still count toward the size of the
// set, so that losing a node does not leave the cluster with fewer voters and lower fault tolerance.
func (m membership) wantedVoters() []string {
	var in, out []voter
	for _, s := range m.servers {
		n, ok := m.view.Node(s.Name)
		v := voter{name: s.Name, region: n.Region, votes: s.Voter}
		switch {
		case ok && !n.Voter:
		case ok || m.observed.missingFor(s.Name) < replaceVoterAfter:
			in = append(in, v)
		case s.Voter:
			out = append(out, v)
		}
	}
	count := oddVoterCount(len(in) + len(out))
	want := spreadVoters(in, count)
	for _, v := range out {
		if len(want) < count {
			want = append(want, v.name)
		}
	}
	slices.Sort(want)
	return want
}

func oddVoterCount(n int) int {
	n = min(n, maxVoters)
	if n > 0 && n%2 == 0 {
		n--
	}
	return n
}

type voter struct {
	name, region string
	votes        bool
}

// spreadVoters selects up to count names, round-robin across the regions.
func spreadVoters(from []voter, count int) []string {
	slices.SortFunc(from, func(a, b voter) int {
		if a.votes != b.votes {
			if a.votes {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.name, b.name)
	})
	var out []string
	taken := make([]bool, len(from))
	for len(out) < min(count, len(from)) {
		regions := map[string]bool{}
		for i, v := range from {
			if !taken[i] && !regions[v.region] && len(out) < count {
				taken[i], regions[v.region] = true, true
				out = append(out, v.name)
			}
		}
	}
	slices.Sort(out)
	return out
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
	mine, ok := medianRTT(m.view, m.self)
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
		if d, ok := medianRTT(m.view, s.Name); ok && d < limit {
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

// medianRTT returns the median RTT from a node to the other nodes. It returns false if fewer than half of those RTTs
// are known.
func medianRTT(v view.Snapshot, node string) (time.Duration, bool) {
	var all []time.Duration
	for _, n := range v.Nodes {
		if d, ok := v.RTT[view.Pair(node, n.Name)]; ok && n.Name != node {
			all = append(all, d)
		}
	}
	if len(all) == 0 || 2*len(all) < len(v.Nodes)-1 {
		return 0, false
	}
	slices.Sort(all)
	return all[len(all)/2], true
}
