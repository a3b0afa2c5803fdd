package sim

import (
	"hash/fnv"
	"time"

	"maille/bench/load/netpath"
)

// Path describes the network conditions in one direction between two hosts or regions. Its loss, reordering and
// duplication settings describe UDP packets. All UDP traffic on a path configured by one call to Network.Path shares
// that path's bit rate. Each TCP connection is limited to the same rate independently and does not compete with other
// traffic.
type Path = netpath.Path

const (
	loopbackMTU  = 1 << 16
	overheadIPv4 = 20 + 8
	overheadIPv6 = 40 + 8
	// segmentBytes is the payload size of one TCP packet. A larger chunk counts as several packets, each of which can
	// be lost.
	segmentBytes = 1448
	// minRTO is the minimum TCP retransmission timeout (TCP_RTO_MIN on Linux).
	minRTO = 200 * time.Millisecond
)

// lan is the default path between hosts, and loopback is the path from a host to itself.
var (
	lan      = Path{Delay: 300 * time.Microsecond}
	loopback = Path{Delay: 20 * time.Microsecond, MTU: loopbackMTU}
)

// ends identifies one direction of a path by its source and destination, each a host or region name.
type ends struct{ from, to string }

// link is the one-way path from one host to another. Network.mu guards all fields.
type link struct {
	from, to *Host
	flow     netpath.Flow
	stats    Stats

	generation uint64 // Network.generation when pipe and cut were looked up
	pipe       *netpath.Pipe
	cut        bool
}

// link returns the link from one host to another, updated with the current path. n.mu must be held.
func (n *Network) link(from, to *Host) *link {
	l := from.links[to]
	if l == nil {
		h := fnv.New64a()
		h.Write([]byte(from.name + "\x00" + to.name))
		l = &link{from: from, to: to, flow: netpath.NewFlow(n.seed, h.Sum64())}
		from.links[to] = l
	}
	if l.generation != n.generation {
		l.generation, l.pipe, l.cut = n.generation, n.pipeFor(from, to), n.isCut(from, to)
	}
	return l
}

func (n *Network) pipeFor(from, to *Host) *netpath.Pipe {
	for _, e := range names(from, to) {
		if p := n.pipes[e]; p != nil {
			return p
		}
	}
	if from == to {
		return n.loopback
	}
	return n.lan
}

func (n *Network) isCut(from, to *Host) bool {
	if from != to && (from.isolated || to.isolated) {
		return true
	}
	for _, e := range names(from, to) {
		if n.cuts[e] {
			return true
		}
	}
	return false
}

// names returns the keys under which a path between two hosts may be set, the most specific
// first.
func names(from, to *Host) [4]ends {
	return [4]ends{{from.name, to.name}, {from.name, to.region}, {from.region, to.name}, {from.region, to.region}}
}

// open reports whether packets can pass.
func (l *link) open() bool { return !l.cut && !l.from.down && !l.to.down }

// flight returns a packet's propagation delay after it has left the queue.
func (l *link) flight() int64 { return l.flow.Flight(l.pipe) }

// carry returns the arrival time of a UDP packet that is sent now, or false if it is dropped. size is the size of the
// IP packet.
func (l *link) carry(now int64, size int) (int64, bool) {
	if !l.open() {
		l.stats.Cut++
		return 0, false
	}
	at, fate := l.flow.Carry(l.pipe, now, size)
	switch fate {
	case netpath.TooBig:
		l.stats.TooBig++
	case netpath.Lost:
		l.stats.Lost++
	case netpath.Overflow:
		l.stats.Queue++
	}
	return at, fate == netpath.Arrives
}

// carryStream is like carry, but for a chunk of TCP data. The chunk always arrives, but packet loss delays it by a
// retransmission.
func (l *link) carryStream(leaves int64, size int) int64 {
	at := leaves + l.flight()
	for packets := 1 + size/segmentBytes; packets > 0; packets-- {
		if l.flow.Lost(l.pipe) {
			return at + 2*int64(l.pipe.Delay) + int64(minRTO)
		}
	}
	return at
}
