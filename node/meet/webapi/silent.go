package webapi

import "time"

// lossTimeout is how long a node must be down until requests no longer wait for what its disk has.
const lossTimeout = 5 * time.Minute

// Awaited counts those of some silent nodes that are expected to return.
func (rt *Router) Awaited(silent []string) (n int) {
	for _, node := range silent {
		if !rt.node.Raft.Quorum() || !rt.node.Cluster.Health(node).DownFor(lossTimeout, time.Now()) {
			n++
		}
	}
	return n
}

// KnowsDeletions reports whether a node that has restarted has asked enough others to trust its own disk. A deletion in
// the chat is on at least two nodes, so one may stay silent.
func (rt *Router) KnowsDeletions(silent []string, anyAnswered bool) bool {
	n := rt.Awaited(silent)
	return n == 0 || n == 1 && anyAnswered
}
