package cluster

import "time"

// Verdict is this node's conclusion about another node. Each verdict is better than the one before it.
type Verdict int

const (
	// Down means that there is no link, and that no peer receives data from the node.
	Down Verdict = iota
	// Unlinked means that there is no link, but the peers have not found the node silent too.
	Unlinked
	// Silent means that the link is up, but carries no data. It ends within about a second unless it recovers.
	Silent
	// Responsive means that the link carries data. A node is always Responsive to itself.
	Responsive
)

// Evidence is what a Transport has observed of a peer.
type Evidence struct {
	// LinkUp is true while the link is open. Quiet and Overdue imply it.
	LinkUp bool
	// Quiet is true after a silence that packet loss cannot explain.
	Quiet bool
	// Overdue is an earlier warning: a probe's reply is late. Alone, it may be a fault of the link's path.
	Overdue bool
	// Unprobed is true if an idle link has carried nothing for a while, which is no evidence either way.
	Unprobed bool
	// Hung is true if the peer has not answered over TCP either, although its connections are open.
	Hung bool
	// InterruptedAt is when the link last lost its route, or zero.
	InterruptedAt time.Time
}

// Health is the verdict on a node, with its time and its evidence. It depends on neither Raft nor a quorum. Gossip
// only says which nodes belong to the cluster and whether they drain, because it takes seconds to notice a failure.
type Health struct {
	Verdict Verdict
	// DownSince is zero unless the verdict is Down. For a node that was never seen alive, it is this node's start.
	DownSince time.Time
	Evidence
}

// judge returns the health of a peer. missedSince is when the witnesses found it silent, or zero if they have not.
func judge(e Evidence, missedSince time.Time) Health {
	h := Health{Evidence: e}
	stopped := e.Quiet || e.Overdue && e.Hung
	switch {
	case e.LinkUp && !stopped:
		h.Verdict = Responsive
	case e.LinkUp:
		h.Verdict = Silent
	case missedSince.IsZero():
		h.Verdict = Unlinked
	default:
		h.Verdict, h.DownSince = Down, missedSince
	}
	return h
}

// Alive reports whether the node keeps its work. One broken link therefore causes no takeover.
func (h Health) Alive() bool { return h.Verdict > Down }

// Linked reports whether a message to the node can be queued.
func (h Health) Linked() bool { return h.Verdict >= Silent }

// Responsive reports whether an answer from the node is worth waiting for.
func (h Health) Responsive() bool { return h.Verdict == Responsive }

// DownFor reports whether the node has been Down for at least d.
func (h Health) DownFor(d time.Duration, now time.Time) bool {
	return h.Verdict == Down && now.Sub(h.DownSince) >= d
}
