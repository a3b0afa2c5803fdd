package rtc

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"maille/node/limits/overload"
	"maille/node/limits/rejection"
	"maille/node/rtc/icelite"
	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/udp"
)

// Config configures an Engine. The engine takes ownership of both sockets and closes them.
type Config struct {
	// UDP carries the media of all clients. Its addresses must be *net.UDPAddr. A *net.UDPConn is used without
	// allocations.
	UDP net.PacketConn
	// TCP accepts ICE-TCP connections (RFC 6544, passive); nil for none.
	TCP net.Listener
	// HostIPs are the addresses for the node's candidates, in order of preference. The default is the address that UDP
	// is bound to. For a wildcard address, it is all of the machine's addresses, plus 127.0.0.1 if AllowLoopback is
	// set.
	HostIPs []net.IP
	// AllowLoopback accepts clients that connect from a loopback address.
	AllowLoopback bool
	// Now is the clock used for Packet.Arrived. It defaults to relay.Now.
	Now func() int64
	Log *slog.Logger
	// Refused counts rejected client input by reason. It may be nil.
	Refused *rejection.Counts
	// Faults recovers the panics of peers. It may be nil.
	Faults *fault.Monitor
	// Overload says what the node sheds. It may be nil.
	Overload *overload.Gate
	// Cadence, Shards and AllLoops are the fields of rtpio.Config.
	Cadence  *relay.Cadence
	Shards   int
	AllLoops bool
}

// Engine owns the node's media sockets, which all Peers share.
type Engine struct {
	hosts     atomic.Pointer[[]net.IP] // the addresses for the node's candidates, in order of preference
	now       func() int64
	log       *slog.Logger
	refused   *rejection.Counts
	faults    *fault.Monitor
	overload  *overload.Gate
	admission admission
	pionLog   logger
	cert      *certificate
	media     *rtpio.Server
	ice       *icelite.Responder
	tcp       *icelite.Listener // nil without Config.TCP

	mu     sync.Mutex // guards all below
	peers  map[*Peer]struct{}
	closed bool
}

func NewEngine(cfg Config) (*Engine, error) {
	e := &Engine{now: cfg.Now, log: cfg.Log, pionLog: logger{log: cfg.Log}, refused: cfg.Refused, faults: cfg.Faults, peers: make(map[*Peer]struct{})}
	e.overload = cfg.Overload
	e.admission.refused, e.admission.closed = cfg.Refused, make(chan struct{})
	if e.now == nil {
		e.now = relay.Now
	}
	ips, err := cfg.HostIPs, error(nil)
	if len(ips) == 0 {
		if ips, err = ownAddresses(cfg.UDP.LocalAddr(), cfg.AllowLoopback); err != nil {
			return nil, err
		}
	}
	e.SetHostIPs(ips)
	if e.cert, err = newCertificate(); err != nil {
		return nil, fmt.Errorf("rtc: certificate: %w", err)
	}
	e.ice = icelite.NewResponder(icelite.Config{
		Send: func(b []byte, to netip.AddrPort, local netip.Addr) { e.media.Send(b, to, local) },
		Now:  e.now, AllowLoopback: cfg.AllowLoopback, Refused: e.refused, Faults: e.faults,
	})
	e.media = rtpio.NewServer(rtpio.Config{
		UDP: cfg.UDP, Now: e.now, Refused: e.refused, Faults: e.faults,
		Cadence: cfg.Cadence, Shards: cfg.Shards, AllLoops: cfg.AllLoops,
		Other: func(d *udp.Datagram) { e.ice.Take(d.B, pathOf(d)) },
	})
	if cfg.TCP != nil {
		e.tcp = e.ice.Listen(cfg.TCP)
	}
	return e, nil
}

// pathOf returns the path on which a datagram arrived.
func pathOf(d *udp.Datagram) icelite.Path {
	return icelite.Path{Remote: d.From, Local: d.To, Relayed: rtpio.IsRelayed(d.From.Addr())}
}

// SetHostIPs changes the addresses for the node's candidates. ips must not be empty. Existing connections keep their
// addresses until ICE restarts.
func (e *Engine) SetHostIPs(ips []net.IP) {
	ips = slices.Clone(ips)
	e.hosts.Store(&ips)
}

// ownAddresses returns the addresses at which clients can reach a socket: its bound address, or all of the machine's
// addresses for a wildcard.
func ownAddresses(a net.Addr, loopback bool) ([]net.IP, error) {
	bound, _ := a.(*net.UDPAddr)
	if bound != nil && !bound.IP.IsUnspecified() && len(bound.IP) > 0 {
		return []net.IP{bound.IP}, nil
	}
	only4 := bound != nil && bound.IP.To4() != nil
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("rtc: list network addresses: %w", err)
	}
	var out []net.IP
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() && (!only4 || n.IP.To4() != nil) {
			out = append(out, n.IP)
		}
	}
	if loopback {
		out = append(out, net.IPv4(127, 0, 0, 1).To4())
	}
	if len(out) == 0 {
		return nil, errors.New("rtc: this machine has no address that clients could reach")
	}
	return out, nil
}

// portOf returns the port of a UDP or TCP address.
func portOf(a net.Addr) uint16 {
	if a, ok := a.(interface{ AddrPort() netip.AddrPort }); ok {
		return a.AddrPort().Port()
	}
	return 0
}

// Media returns the media server, to which a TURN server on this node can pass its clients' datagrams directly.
func (e *Engine) Media() *rtpio.Server { return e.media }

// Unsent returns the number of packets that could not be sent to clients, by reason.
func (e *Engine) Unsent() map[string]uint64 {
	out := e.media.Unsent()
	if e.tcp != nil && e.tcp.Dropped() > 0 {
		out["tcp_backlog"] = e.tcp.Dropped()
	}
	return out
}

// Addresses returns the node's UDP media addresses, in order of preference.
func (e *Engine) Addresses() (out []netip.AddrPort) {
	own, _ := e.media.LocalAddr().(*net.UDPAddr)
	for _, ip := range *e.hosts.Load() {
		if a, ok := netip.AddrFromSlice(ip); ok && own != nil {
			out = append(out, netip.AddrPortFrom(a.Unmap(), uint16(own.Port)))
		}
	}
	return out
}

// Close closes every peer, then the sockets, and waits for both.
func (e *Engine) Close() error {
	e.mu.Lock()
	if !e.closed {
		close(e.admission.closed)
	}
	e.closed = true
	peers := slices.Collect(maps.Keys(e.peers))
	e.mu.Unlock()
	var all sync.WaitGroup
	for _, p := range peers {
		p.unit.Go(&all, func() { _ = p.Close() })
	}
	all.Wait()
	err := e.media.Close()
	if e.tcp != nil {
		err = errors.Join(err, e.tcp.Close())
	}
	return err
}

func (e *Engine) add(p *Peer) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return ErrClosed
	}
	e.peers[p] = struct{}{}
	return nil
}

func (e *Engine) remove(p *Peer) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.peers, p)
}

func itoa[T ~uint8 | ~uint32 | ~int](n T) string { return strconv.FormatUint(uint64(n), 10) }
