package turn

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/mesh"
	"maille/node/https/certificate"
	"maille/node/limits/machinesize"
	"maille/node/limits/rejection"
	media "maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/leaky"
)

const (
	// maxConnections limits TCP connections and, separately, TLS connections.
	maxConnections = 4096
	// maxConnectionsPerIP limits the connections from one address that have not made an allocation yet. It is high
	// because most TURN clients are behind a corporate firewall and share one address.
	maxConnectionsPerIP = 1024
)

// Config configures a Server. The server takes ownership of the sockets.
type Config struct {
	// UDP, TCP and TLS accept clients. A nil value disables that transport.
	UDP      net.PacketConn
	TCP, TLS net.Listener
	// Shared yields the TURN connections of the HTTPS port, which terminates TLS and limits them. They implement
	// sharedConn. It may be nil.
	Shared net.Listener
	// Handshakes limits the TLS handshakes. If it is nil, the server has a limit of its own.
	Handshakes rejection.Handshakes
	// Certificate returns the TLS certificate. If it is nil, a load balancer has already terminated TLS.
	Certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// Expiry returns when that certificate expires. It may be nil.
	Expiry func() time.Time
	// Password returns the password for a username, or "" if there is none, and whether it has expired. See
	// auth.Verifier.RelayPassword.
	Password func(username string) (password string, expired bool)
	// Media receives the clients' datagrams.
	Media *media.Server
	// Peers returns the node's media addresses, and Siblings those of other nodes. A client may send to no others. Siblings
	// may be nil.
	Peers, Siblings func() []netip.AddrPort
	// Net opens the sockets for Siblings.
	Net mesh.Net
	Log *slog.Logger
	// Refused counts connections rejected for exceeding the limits. It may be nil.
	Refused *rejection.Counts
	// Faults recovers the panics of clients. It may be nil.
	Faults *fault.Monitor
}

// Server is a TURN server. It runs until Close is called.
type Server struct {
	cfg         Config
	quota       quota
	requests    leaky.Keyed // allocations by participant
	count       counters
	remotePaths atomic.Int32
	ports       []*port
	handshakes  rejection.Handshakes
	wg          sync.WaitGroup // all readers, and pion's goroutines for ports and allocations
}

// New starts serving. On error it closes the sockets.
func New(cfg Config) (*Server, error) {
	if cfg.Siblings == nil {
		cfg.Siblings = func() []netip.AddrPort { return nil }
	}
	s := &Server{cfg: cfg, handshakes: cfg.Handshakes}
	s.requests.Rate, s.requests.Burst, s.requests.MaxKeys = allocationRate, allocationBurst, allocationLimit()
	if s.handshakes == nil {
		s.handshakes = rejection.NewHandshakes()
	}
	var err error
	if cfg.UDP != nil {
		err = s.openUDP(cfg.UDP)
	}
	listen := func(name string, ln net.Listener, secure *tls.Config) {
		if ln == nil {
			return
		}
		if err == nil {
			err = s.openStreams(name, ln, secure)
		} else {
			_ = ln.Close()
		}
	}
	listen(TCP, s.limited(cfg.TCP), nil)
	var secure *tls.Config
	if cfg.Certificate != nil {
		secure = certificate.ServerConfig(cfg.Certificate)
	}
	listen(TLS, s.limited(cfg.TLS), secure)
	listen(TLS, cfg.Shared, nil)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// limited applies the connection limits to ln, which may be nil.
func (s *Server) limited(ln net.Listener) net.Listener {
	if ln == nil {
		return nil
	}
	return rejection.Listen(ln, machinesize.Scale(maxConnections), maxConnectionsPerIP, s.cfg.Refused)
}

func (s *Server) Close() error {
	var errs []error
	for _, p := range s.ports {
		errs = append(errs, p.Close())
	}
	s.wg.Wait()
	return errors.Join(errs...)
}

func (s *Server) isPeer(at netip.AddrPort) bool { return slices.Contains(s.cfg.Peers(), at) }

// now returns the time on the packet clock, which udp.Socket also uses.
func now() int64 { return relay.Now() }
