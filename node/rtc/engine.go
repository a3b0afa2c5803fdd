package rtc

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/transport/v5/vnet"
	"github.com/pion/webrtc/v4"

	"maille/node/guard"
	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/fault"
)

const (
	// disconnectedTimeout corresponds to two missed consent checks. Browsers send one at least every 5 s (RFC 7675).
	disconnectedTimeout = 10 * time.Second
	// failedTimeout is how long a client may stay disconnected before its transport fails.
	failedTimeout     = 5 * time.Second
	keepaliveInterval = 2 * time.Second

	// tcpBacklog is the write buffer size in bytes. A TCP client that reads more slowly than its video is sent loses
	// packets once the buffer is full.
	tcpBacklog = 512 << 10
	// tcpFirstCheckTimeout is how long an accepted TCP connection may take to identify its session.
	tcpFirstCheckTimeout = 10 * time.Second

	certificateLifetime = 10 * 365 * 24 * time.Hour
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
	Refused *guard.Counts
	// Faults recovers the panics of peers. It may be nil.
	Faults *fault.Monitor
	// Shards and AllLoops are the fields of rtpio.Config.
	Shards   int
	AllLoops bool
}

// Engine owns the node's media sockets and certificate, which all Peers share.
type Engine struct {
	hosts     hosts
	now       func() int64
	log       *slog.Logger
	refused   *guard.Counts
	faults    *fault.Monitor
	admission admission
	cert      *webrtc.Certificate
	settings  webrtc.SettingEngine // settings shared by all connections
	media     *rtpio.Server
	udp       *mux
	tcp       *ice.TCPMuxDefault
	tcpLimit  *guard.Listener // limits the connections to tcp

	mu     sync.Mutex // guards all below
	peers  map[*Peer]struct{}
	closed bool
}

func NewEngine(cfg Config) (*Engine, error) {
	e := &Engine{now: cfg.Now, log: cfg.Log, refused: cfg.Refused, faults: cfg.Faults, peers: make(map[*Peer]struct{})}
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
	e.media = rtpio.NewServer(rtpio.Config{UDP: cfg.UDP, Now: e.now, Refused: e.refused, Faults: e.faults, Shards: cfg.Shards, AllLoops: cfg.AllLoops})
	n := hostNet{new(vnet.Net), &e.hosts}
	e.udp = newMux(&socket{Rest: e.media.Rest(), refused: e.refused, unit: e.faults.Unit(fault.Session, nil)}, n)
	e.settings.LoggerFactory = loggers{e.log, e.refused}
	e.settings.SetNet(n)
	types := []webrtc.NetworkType{webrtc.NetworkTypeUDP4, webrtc.NetworkTypeUDP6}
	if cfg.TCP != nil {
		e.tcpLimit = guard.Listen(cfg.TCP, maxTCP, maxTCPPerIP, e.refused)
		e.tcp = ice.NewTCPMuxDefault(ice.TCPMuxParams{
			Listener: anyLocal{e.tcpLimit}, Logger: logger{log: e.log}, ReadBufferSize: 64,
			WriteBufferSize: tcpBacklog, FirstStunBindTimeout: tcpFirstCheckTimeout, AliveDurationForConnFromStun: tcpFirstCheckTimeout,
		})
		types = append(types, webrtc.NetworkTypeTCP4, webrtc.NetworkTypeTCP6)
	}
	e.settings.SetNetworkTypes(types)
	harden(&e.settings, cfg.AllowLoopback)
	return e, nil
}

func (e *Engine) connect(p *Peer) (err error) {
	settings := e.settings
	settings.SetICEUDPMux(peerUDP{e.udp, p})
	if e.tcp != nil {
		settings.SetICETCPMux(peerTCP{e.tcp, p})
	}
	settings.SetDTLSServerHelloMessageHook(p.filter.serverHello)
	settings.SetDTLSKeyLogWriter(p.filter)
	// No codecs or interceptors are registered, because pion neither negotiates nor handles media.
	api := webrtc.NewAPI(webrtc.WithMediaEngine(new(webrtc.MediaEngine)), webrtc.WithInterceptorRegistry(new(interceptor.Registry)), webrtc.WithSettingEngine(settings))
	p.pc, err = api.NewPeerConnection(webrtc.Configuration{Certificates: []webrtc.Certificate{*e.cert}, AlwaysNegotiateDataChannels: true})
	return err
}

// harden configures pion for untrusted clients. In particular, the node only sends to addresses that have passed an ICE
// check.
func harden(s *webrtc.SettingEngine, loopback bool) {
	s.SetLite(true)
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	s.DisableActiveTCP(true)
	s.SetIncludeLoopbackCandidate(loopback)
	s.SetRemoteIPFilter(func(ip net.IP) bool { return clientAddress(ip, loopback) })
	s.SetICETimeouts(disconnectedTimeout, failedTimeout, keepaliveInterval)
	s.SetDTLSCipherSuites(dtls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, dtls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384)
	s.SetSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80)
	s.SetReceiveMTU(relay.BufferSize)
	s.SetSCTPMaxReceiveBufferSize(sctpReceive)
	s.SetSCTPMaxMessageSize(maxMessage)
	s.DetachDataChannels() // Peer.readChannel reads with a smaller buffer than pion's
	// When a client disconnects, the peer is closed through its SCTP association instead (see NewPeer). Otherwise pion
	// would wait 200 ms to send an ABORT that is never read, while holding a mutex that the association's reader needs.
	s.DisableCloseByDTLS(true)
}

// clientAddress reports whether ip is acceptable as a client's address. It excludes link-local IPv4, where cloud
// providers run their metadata service.
func clientAddress(ip net.IP, loopback bool) bool {
	switch {
	case ip.IsLoopback():
		return loopback
	case ip.IsUnspecified(), ip.IsMulticast(), ip.Equal(net.IPv4bcast):
		return false
	case ip.To4() != nil && ip.IsLinkLocalUnicast():
		return false
	}
	return true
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

func newCertificate() (*webrtc.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	return webrtc.NewCertificate(key, x509.Certificate{
		SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: "maille"},
		NotBefore: now.Add(-24 * time.Hour), NotAfter: now.Add(certificateLifetime),
	})
}

// Media returns the media server, to which a TURN server on this node can pass its clients' datagrams directly.
func (e *Engine) Media() *rtpio.Server { return e.media }

// Addresses returns the node's UDP media addresses, in order of preference.
func (e *Engine) Addresses() (out []netip.AddrPort) {
	own, _ := e.media.Rest().LocalAddr().(*net.UDPAddr)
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
	err := errors.Join(e.udp.Close(), e.media.Close())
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
