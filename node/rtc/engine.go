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
	"maille/node/media"
	"maille/relay"
)

const (
	// disconnectedAfter: browsers check consent every 5 s at most (RFC 7675), so two checks were missed.
	disconnectedAfter = 10 * time.Second
	// failedAfter is how much longer a silent client is waited for.
	failedAfter = 5 * time.Second
	keepalive   = 2 * time.Second

	// A TCP client that reads slower than its video loses packets once this much waits.
	tcpBacklog = 512 << 10
	// tcpFirstWithin is the time an accepted TCP connection has to show who it is.
	tcpFirstWithin = 10 * time.Second

	certificateLife = 10 * 365 * 24 * time.Hour
)

// Config is what an Engine stands on. The engine closes both sockets.
type Config struct {
	// UDP carries all clients' media, without allocation for a *net.UDPConn. Its addresses are
	// *net.UDPAddr.
	UDP net.PacketConn
	// TCP accepts ICE-TCP connections (RFC 6544, passive); nil for none.
	TCP net.Listener
	// HostIPs are the addresses for the node's candidates, best first. Without, they are what UDP is bound
	// to: one address, or the machine's own and with AllowLoopback 127.0.0.1.
	HostIPs []net.IP
	// AllowLoopback serves clients on this machine.
	AllowLoopback bool
	// Now is the clock of Packet.Arrived; relay.Now when nil.
	Now func() int64
	Log *slog.Logger
	// Refused counts what clients were refused; nil when nobody wants to know.
	Refused *guard.Counts
}

// Engine owns the node's media sockets and certificate; all Peers live on it.
type Engine struct {
	hosts    hosts
	now      func() int64
	log      *slog.Logger
	refused  *guard.Counts
	cert     *webrtc.Certificate
	settings webrtc.SettingEngine // what all connections have in common
	media    *media.Server
	udp      *mux
	tcp      *ice.TCPMuxDefault
	tcpLimit *guard.Listener // of tcp

	mu     sync.Mutex // guards all below
	peers  map[*Peer]struct{}
	closed bool
}

func NewEngine(cfg Config) (*Engine, error) {
	e := &Engine{now: cfg.Now, log: cfg.Log, refused: cfg.Refused, peers: make(map[*Peer]struct{})}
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
	e.media = media.NewServer(media.Config{UDP: cfg.UDP, Now: e.now, Refused: e.refused})
	n := hostNet{new(vnet.Net), &e.hosts}
	e.udp = newMux(&socket{Rest: e.media.Rest(), refused: e.refused}, n)
	e.settings.LoggerFactory = loggers{e.log, e.refused}
	e.settings.SetNet(n)
	types := []webrtc.NetworkType{webrtc.NetworkTypeUDP4, webrtc.NetworkTypeUDP6}
	if cfg.TCP != nil {
		e.tcpLimit = guard.Listen(cfg.TCP, maxTCP, maxTCPPerIP, e.refused)
		e.tcp = ice.NewTCPMuxDefault(ice.TCPMuxParams{
			Listener: anyLocal{e.tcpLimit}, Logger: logger{log: e.log}, ReadBufferSize: 64,
			WriteBufferSize: tcpBacklog, FirstStunBindTimeout: tcpFirstWithin, AliveDurationForConnFromStun: tcpFirstWithin,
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
	// No codecs and interceptors: pion neither negotiates media nor sees it.
	api := webrtc.NewAPI(webrtc.WithMediaEngine(new(webrtc.MediaEngine)), webrtc.WithInterceptorRegistry(new(interceptor.Registry)), webrtc.WithSettingEngine(settings))
	p.pc, err = api.NewPeerConnection(webrtc.Configuration{Certificates: []webrtc.Certificate{*e.cert}, AlwaysNegotiateDataChannels: true})
	return err
}

// harden: clients make this node send only to addresses that have proven themselves.
func harden(s *webrtc.SettingEngine, loopback bool) {
	s.SetLite(true)
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	s.DisableActiveTCP(true)
	s.SetIncludeLoopbackCandidate(loopback)
	s.SetRemoteIPFilter(func(ip net.IP) bool { return clientAddress(ip, loopback) })
	s.SetICETimeouts(disconnectedAfter, failedAfter, keepalive)
	s.SetDTLSCipherSuites(dtls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, dtls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384)
	s.SetSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80)
	s.SetReceiveMTU(relay.BufferSize)
	s.SetSCTPMaxReceiveBufferSize(sctpReceive)
	s.SetSCTPMaxMessageSize(maxMessage)
	s.DetachDataChannels() // see Peer.readChannel
	// A client's goodbye ends the peer through its SCTP association (see NewPeer). pion would wait 200 ms
	// for an abort nobody reads, with a mutex that the association's reader needs.
	s.DisableCloseByDTLS(true)
}

// clientAddress excludes link-local IPv4, where cloud hosts keep their metadata service.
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

// ownAddresses are where clients reach a socket: its own address, or all of the machine's.
func ownAddresses(a net.Addr, loopback bool) ([]net.IP, error) {
	bound, _ := a.(*net.UDPAddr)
	if bound != nil && !bound.IP.IsUnspecified() && len(bound.IP) > 0 {
		return []net.IP{bound.IP}, nil
	}
	only4 := bound != nil && bound.IP.To4() != nil
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("rtc: own addresses: %w", err)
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
		NotBefore: now.Add(-24 * time.Hour), NotAfter: now.Add(certificateLife),
	})
}

// Media is where a TURN server on this node hands over its clients' datagrams.
func (e *Engine) Media() *media.Server { return e.media }

// Addresses are where clients reach the media by UDP, best first.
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
	e.closed = true
	peers := slices.Collect(maps.Keys(e.peers))
	e.mu.Unlock()
	var all sync.WaitGroup
	for _, p := range peers {
		all.Go(func() { _ = p.Close() })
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
