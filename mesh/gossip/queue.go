package gossip

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"
)

// A node forwards each load message loadRetransmits times per decimal digit of the cluster size. The count is low
// because the next load message follows a second later, and full syncs carry loads too.
const loadRetransmits = 3

// loadQueue holds the load messages to forward, at most one per node. A newer message replaces one that is still
// queued.
type loadQueue struct {
	mu      sync.Mutex // guards waiting
	waiting map[string]*waiting
}

type waiting struct {
	node string
	msg  []byte
	sent int
}

func (q *loadQueue) put(node string, msg []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting == nil {
		q.waiting = map[string]*waiting{}
	}
	q.waiting[node] = &waiting{node: node, msg: msg}
}

// take returns the load messages for one datagram, least-transmitted first. Their total size, including overhead bytes
// for each, is at most limit.
func (q *loadQueue) take(overhead, limit, nodes int) [][]byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return nil
	}
	order := make([]*waiting, 0, len(q.waiting))
	for _, w := range q.waiting {
		order = append(order, w)
	}
	slices.SortFunc(order, func(a, b *waiting) int {
		return cmp.Or(a.sent-b.sent, strings.Compare(a.node, b.node))
	})
	maxTransmits := loadRetransmits * int(math.Ceil(math.Log10(float64(nodes+1))))
	var out [][]byte
	for _, w := range order {
		size := overhead + len(w.msg)
		if size > limit {
			continue
		}
		limit -= size
		out = append(out, w.msg)
		if w.sent++; w.sent >= maxTransmits {
			delete(q.waiting, w.node)
		}
	}
	return out
}
