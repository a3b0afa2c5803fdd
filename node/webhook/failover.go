package webhook

import (
	"maps"
	"slices"
	"time"
)

// takeoverDelay is how long a node must be gone before another node delivers its events. A restarted node waits equally
// long before it resumes the events of its previous run, so that it first learns from the other nodes which events they
// have delivered in the meantime.
const takeoverDelay = 10 * time.Second

// ownership decides whose events this node delivers: always its own, and also those of nodes that are gone if this
// node's name sorts first among the live nodes.
type ownership struct {
	run     string // this process's run ID
	started time.Time
	gone    map[string]time.Time // absent nodes with pending events, and when they left
}

func newOwnership(run string, started time.Time) *ownership {
	return &ownership{run: run, started: started, gone: make(map[string]time.Time)}
}

// runs returns the subset of all whose events this node delivers. alive lists the other nodes that are linked to this
// one or known through gossip.
func (d *ownership) runs(all, alive []string, now time.Time) map[string]bool {
	self := nodeOf(d.run)
	mine := map[string]bool{d.run: true}
	first := !slices.ContainsFunc(alive, func(node string) bool { return node < self })
	absent := make(map[string]time.Time)
	for _, run := range all {
		switch node := nodeOf(run); {
		case node == self:
			if now.Sub(d.started) >= takeoverDelay {
				mine[run] = true
			}
		case !slices.Contains(alive, node):
			since, ok := d.gone[node]
			if !ok {
				since = now
			}
			absent[node] = since
			if first && now.Sub(since) >= takeoverDelay {
				mine[run] = true
			}
		}
	}
	d.gone = absent
	return mine
}

// takenOver returns the other nodes whose events this node has just started to deliver.
func takenOver(before, after map[string]bool, self string) (nodes []string) {
	for _, run := range slices.Sorted(maps.Keys(after)) {
		if node := nodeOf(run); !before[run] && node != self && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
