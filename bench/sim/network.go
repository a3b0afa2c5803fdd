package sim

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"maille/bench/load/netpath"
)

// Network is a set of hosts and the paths between them.
type Network struct {
	seed  uint64
	start time.Time
	wake  chan struct{}
	done  chan struct{}
	ended chan struct{}

	// mu guards the fields below and every host's tables and links. It may be locked while a stream's mutex is held,
	// but not the other way round.
	mu         sync.Mutex
	closed     bool
	events     eventQueue
	seq        uint64
	resolution int64 // in nanoseconds; 0 is exact
	hosts      map[string]*Host
	byIP       map[netip.Addr]*Host
	pipes      map[ends]*netpath.Pipe
	cuts       map[ends]bool
	generation uint64 // incremented whenever paths, cuts or isolation change
	lan        *netpath.Pipe
	loopback   *netpath.Pipe
	drop       func(from, to netip.AddrPort, payload []byte) bool
}

// New returns an empty network. Call it inside the synctest bubble, and call Close before the bubble ends.
func New(seed uint64) *Network {
	n := &Network{
		seed: seed, start: time.Now(),
		wake: make(chan struct{}, 1), done: make(chan struct{}), ended: make(chan struct{}),
		hosts: map[string]*Host{}, byIP: map[netip.Addr]*Host{},
		pipes: map[ends]*netpath.Pipe{}, cuts: map[ends]bool{}, generation: 1,
		lan: netpath.NewPipe(lan), loopback: netpath.NewPipe(loopback),
	}
	go n.run()
	return n
}

// Host adds a host. It panics if the name or address is invalid or already in use, because that is a bug in the test.
func (n *Network) Host(name, region, ip string) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[name] != nil || name == region {
		panic(fmt.Sprintf("sim: host name %q is taken", name))
	}
	h := &Host{
		n: n, name: name, region: region,
		links: map[*Host]*link{}, udp: map[netip.AddrPort]*udpConn{},
		listeners: map[netip.AddrPort]*listener{}, streams: map[*stream]struct{}{},
		nextPort: firstEphemeral,
	}
	n.hosts[name] = h
	h.addIP(ip)
	return h
}

// Path sets the path between a and b in both directions. a and b are host or region names. The bit rate applies to each
// direction separately. Paths between hosts override those between regions. Hosts with no configured path are connected
// by a LAN with a delay of 300 µs. Path may be called again at any time.
func (n *Network) Path(a, b string, p Path) {
	n.OneWay(a, b, p)
	n.OneWay(b, a, p)
}

// OneWay sets the path in one direction.
func (n *Network) OneWay(from, to string, p Path) {
	n.change(func() { n.pipes[ends{from, to}] = netpath.NewPipe(p) })
}

// Waiting returns the queueing delay that the path's bit rate would currently impose on a packet from one host to
// another.
func (n *Network) Waiting(from, to string) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.link(n.host(from), n.host(to)).pipe.Waiting(n.now())
}

// Default sets the path used between hosts that have no explicit path.
func (n *Network) Default(p Path) { n.change(func() { n.lan = netpath.NewPipe(p) }) }

// Resolution delays each delivery until the next multiple of d. Large simulations need it: whenever a timer that was
// reset comes due, the Go runtime scans all timers of the bubble, so their cost is the number of timers multiplied by
// the number of distinct instants.
func (n *Network) Resolution(d time.Duration) { n.change(func() { n.resolution = int64(d) }) }

// Cut drops all packets between a and b (hosts or regions), including those in flight. UDP
// packets are lost. TCP connections retransmit and fail after 15 s.
func (n *Network) Cut(a, b string) {
	n.CutOneWay(a, b)
	n.CutOneWay(b, a)
}

// CutOneWay drops the packets in one direction.
func (n *Network) CutOneWay(from, to string) {
	n.change(func() { n.cuts[ends{from, to}] = true })
}

// Heal undoes Cut and CutOneWay for the same two names.
func (n *Network) Heal(a, b string) {
	n.change(func() {
		delete(n.cuts, ends{a, b})
		delete(n.cuts, ends{b, a})
	})
}

// Isolate cuts a host off from all others.
func (n *Network) Isolate(host string) { n.change(func() { n.host(host).isolated = true }) }

// Rejoin undoes Isolate.
func (n *Network) Rejoin(host string) { n.change(func() { n.host(host).isolated = false }) }

// Freeze makes a host look like one whose process is suspended for d. It still accepts TCP connections, and none time
// out. What it is sent, and the TCP data that it writes, arrives afterwards. Its UDP packets are dropped. The goroutines
// and timers that use the host keep running.
func (n *Network) Freeze(host string, d time.Duration) {
	n.change(func() { n.host(host).thawAt = max(n.host(host).thawAt, n.now()+int64(d)) })
}

// postponed reschedules ev and returns true if the host is frozen. n.mu must be held.
func (n *Network) postponed(ev event, h *Host) bool {
	frozen := h.frozen()
	if frozen {
		n.schedule(h.thawAt, ev)
	}
	return frozen
}

func (h *Host) frozen() bool { return h.thawAt != 0 && h.thawAt > h.n.now() }

// Kill simulates a power failure: the host's sockets close without notifying their peers, which only notice through
// timeouts. The host cannot open sockets until Revive is called.
func (n *Network) Kill(host string) { n.stop(host, true) }

// Revive lets a killed host open sockets again. The host responds to packets from old TCP connections with a reset.
func (n *Network) Revive(host string) { n.change(func() { n.host(host).down = false }) }

// Crash closes every socket of a host, as the kernel does when a process dies: TCP connections are reset, and incoming
// UDP packets are discarded. The host can open new sockets immediately.
func (n *Network) Crash(host string) { n.stop(host, false) }

// Drop installs a filter that is called for each UDP packet and returns true to drop it. Passing nil removes the
// filter. The filter must not call methods of the network.
func (n *Network) Drop(f func(from, to netip.AddrPort, payload []byte) bool) {
	n.mu.Lock()
	n.drop = f
	n.mu.Unlock()
}

// Inject sends a UDP packet from host with any source address, as an attacker could.
func (n *Network) Inject(host string, from, to netip.AddrPort, payload []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.host(host)
	remote := h.find(to.Addr())
	if remote == nil || n.closed {
		return
	}
	l := n.link(h, remote)
	l.stats.Sent++
	l.stats.SentBytes += uint64(len(payload))
	if at, ok := l.carry(n.now(), len(payload)+overheadIPv4); ok {
		n.schedule(at, newDatagram(l, net.UDPAddrFromAddrPort(from), to, payload))
	}
}

// Close stops the delivery loop, closes every socket, and waits for the loop to exit.
func (n *Network) Close() {
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		return
	}
	n.closed = true
	n.events = nil
	var names []string
	for name := range n.hosts {
		names = append(names, name)
	}
	n.mu.Unlock()
	for _, name := range names {
		n.Kill(name)
	}
	close(n.done)
	<-n.ended
}

func (n *Network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	n.generation++
}

func (n *Network) host(name string) *Host {
	h := n.hosts[name]
	if h == nil {
		panic(fmt.Sprintf("sim: no host %q", name))
	}
	return h
}

func (n *Network) stop(host string, silent bool) {
	n.mu.Lock()
	h := n.host(host)
	h.down, h.thawAt = h.down || silent, 0
	udp, listeners, streams := h.udp, h.listeners, h.streams
	h.udp, h.listeners, h.streams = map[netip.AddrPort]*udpConn{}, map[netip.AddrPort]*listener{}, map[*stream]struct{}{}
	n.mu.Unlock()
	order := slices.SortedFunc(maps.Keys(streams), func(a, b *stream) int { return cmp.Compare(a.id, b.id) })
	for _, c := range udp {
		c.end()
	}
	for _, l := range listeners {
		l.end()
	}
	for _, s := range order {
		s.die(silent)
	}
}
