package https

import (
	"container/heap"
	"container/list"
	"net"
	"net/netip"
	"sync"
)

// maxAnonymous limits the connections that have not presented a credential by opening a WebSocket or a TURN allocation.
// Together with the limits on those, it stays below the port's limit on all connections.
const maxAnonymous = 4096

// anonymous tracks those connections. When there are too many, it evicts the oldest one of the source that has the most.
// Refusing new connections instead would let idle ones lock everyone out, and a limit per address would hit offices and
// layer-4 load balancers.
type anonymous struct {
	mu       sync.Mutex // guards the fields below, and socket.entry
	total    int
	added    uint64 // number of calls to add
	byPrefix map[netip.Prefix]*source
	largest  sources
}

// source holds the anonymous connections from one IPv4 address or one IPv6 /64, which a single host can fill.
type source struct {
	prefix  netip.Prefix
	sockets list.List // oldest first
	index   int       // in anonymous.largest
}

func prefixOf(addr net.Addr) (prefix netip.Prefix) {
	if a, ok := addr.(*net.TCPAddr); ok {
		ip := a.AddrPort().Addr().Unmap()
		prefix, _ = ip.Prefix(min(ip.BitLen(), 64))
	}
	return prefix
}

// add tracks s. It returns the connection that the caller must close to make room, or nil.
func (a *anonymous) add(s *socket) (evicted *socket) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.total >= maxAnonymous {
		evicted = a.largest[0].oldest()
		a.removeLocked(evicted)
	}
	a.total++
	a.added++
	s.order = a.added
	src := a.byPrefix[s.prefix]
	if src != nil {
		s.entry = src.sockets.PushBack(s)
		heap.Fix(&a.largest, src.index)
		return evicted
	}
	src = &source{prefix: s.prefix}
	s.entry = src.sockets.PushBack(s)
	a.byPrefix[s.prefix] = src
	heap.Push(&a.largest, src)
	return evicted
}

// remove stops tracking s, if it is tracked.
func (a *anonymous) remove(s *socket) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.removeLocked(s)
}

func (a *anonymous) removeLocked(s *socket) {
	if s.entry == nil {
		return
	}
	src := a.byPrefix[s.prefix]
	src.sockets.Remove(s.entry)
	s.entry = nil
	a.total--
	if src.sockets.Len() > 0 {
		heap.Fix(&a.largest, src.index)
		return
	}
	heap.Remove(&a.largest, src.index)
	delete(a.byPrefix, src.prefix)
}

// next returns the connection that would be evicted next, or nil if there is none.
func (a *anonymous) next() *socket {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.total == 0 {
		return nil
	}
	return a.largest[0].oldest()
}

func (s *source) oldest() *socket { return s.sockets.Front().Value.(*socket) }

// sources is a heap, ordered by number of connections and then by age.
type sources []*source

func (h sources) Len() int { return len(h) }

func (h sources) Less(i, j int) bool {
	if a, b := h[i].sockets.Len(), h[j].sockets.Len(); a != b {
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
