// Package eviction limits what the connections of unknown clients hold together. At the limit, it evicts the oldest
// connection of the source that holds the most. Refusing new connections instead would let idle ones lock everyone out,
// and a limit per address would hit offices and load balancers.
package eviction

import (
	"container/heap"
	"container/list"
	"net"
	"net/netip"
	"sync"
)

// Pool is safe for concurrent use once Limit is set.
type Pool struct {
	// Limit is the total weight, in any unit.
	Limit int

	mu       sync.Mutex // guards the fields below
	total    int
	added    uint64 // number of connections so far
	holders  map[net.Conn]*holder
	byPrefix map[netip.Prefix]*source
	largest  sources
}

type holder struct {
	conn   net.Conn
	source *source
	entry  *list.Element // in source.holders
	order  uint64
	weight int
}

// source holds the connections from one IPv4 address or one IPv6 /64, which a single host can fill.
type source struct {
	prefix  netip.Prefix
	holders list.List // oldest first
	weight  int
	index   int // in Pool.largest
}

func prefixOf(addr net.Addr) (prefix netip.Prefix) {
	if a, ok := addr.(*net.TCPAddr); ok {
		ip := a.AddrPort().Addr().Unmap()
		prefix, _ = ip.Prefix(min(ip.BitLen(), 64))
	}
	return prefix
}

// Add adds to a connection's weight. It returns the connections that the caller must close, which can include c.
func (p *Pool) Add(c net.Conn, weight int) (evicted []net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.holders[c]
	if h == nil {
		h = p.enter(c)
	}
	p.addWeight(h, weight)
	for p.total > p.Limit {
		oldest := p.largest[0].oldest()
		p.remove(oldest)
		evicted = append(evicted, oldest.conn)
	}
	return evicted
}

func (p *Pool) enter(c net.Conn) *holder {
	if p.holders == nil {
		p.holders, p.byPrefix = make(map[net.Conn]*holder), make(map[netip.Prefix]*source)
	}
	prefix := prefixOf(c.RemoteAddr())
	src, known := p.byPrefix[prefix]
	if !known {
		src = &source{prefix: prefix}
	}
	p.added++
	h := &holder{conn: c, source: src, order: p.added}
	p.holders[c], h.entry = h, src.holders.PushBack(h)
	if !known {
		p.byPrefix[prefix] = src
		heap.Push(&p.largest, src)
	}
	return h
}

func (p *Pool) addWeight(h *holder, weight int) {
	h.weight, h.source.weight, p.total = h.weight+weight, h.source.weight+weight, p.total+weight
	heap.Fix(&p.largest, h.source.index)
}

// Remove forgets a connection, if the pool has it.
func (p *Pool) Remove(c net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if h := p.holders[c]; h != nil {
		p.remove(h)
	}
}

func (p *Pool) remove(h *holder) {
	src := h.source
	delete(p.holders, h.conn)
	if src.holders.Len() > 1 {
		src.holders.Remove(h.entry)
		p.addWeight(h, -h.weight)
		return
	}
	heap.Remove(&p.largest, src.index)
	delete(p.byPrefix, src.prefix)
	p.total -= h.weight
}

// Next returns the connection that would be evicted next, or nil if there is none.
func (p *Pool) Next() net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.largest) == 0 {
		return nil
	}
	return p.largest[0].oldest().conn
}

func (s *source) oldest() *holder { return s.holders.Front().Value.(*holder) }

// sources is a heap, ordered by weight and then by age.
type sources []*source

func (h sources) Len() int { return len(h) }

func (h sources) Less(i, j int) bool {
	if a, b := h[i].weight, h[j].weight; a != b {
		return a > b
	}
	return h[i].oldest().order < h[j].oldest().order
}

func (h sources) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *sources) Push(x any) {
	s := x.(*source)
	s.index = len(*h)
	*h = append(*h, s)
}

func (h *sources) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return s
}
