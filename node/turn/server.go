package turn

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"

	"maille/node/guard"
	"maille/node/media"
	"maille/relay"
)

const (
	// maxConnections bounds the TCP and the TLS connections, each.
	maxConnections = 4096
	// maxConnectionsPerIP limits the connections from one address that have not made an allocation
	// yet. Most clients come here from behind a company's firewall, and so from one address.
	maxConnectionsPerIP = 1024
)

// Config is what a Server stands on. The server closes the sockets.
type Config struct {
	// UDP, TCP and TLS are where clients come in; nil for none.
	UDP      net.PacketConn
	TCP, TLS net.Listener
	// Certificate is the one for TLS, see Certificate.Get.
	Certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// Password returns the password of a username, "" if there is none, and whether it has
	// expired. See auth.Verifier.RelayPassword.
	Password func(username string) (password string, expired bool)
	// Media takes the clients' datagrams.
	Media *media.Server
	// Peers are the node's media addresses, the only ones that a client may send to.
	Peers func() []netip.AddrPort
	Log   *slog.Logger
	// Refused counts connections beyond their bounds; nil when nobody wants to know.
	Refused *guard.Counts
}

// Server serves until Close.
type Server struct {
	cfg   Config
	quota quota
	count counters
	ports []*port
	wg    sync.WaitGroup // everything that reads, and pion's goroutines for ports and allocations
}

// New starts serving. On error it closes the sockets.
func New(cfg Config) (*Server, error) {
	s := &Server{cfg: cfg}
	var err error
	if cfg.UDP != nil {
		err = s.openUDP(cfg.UDP)
	}
	listen := func(name string, ln net.Listener, secure *tls.Config) {
		if ln == nil {
			return
		}
		if err == nil {
			err = s.openStreams(name, guard.Listen(ln, maxConnections, maxConnectionsPerIP, cfg.Refused), secure)
		} else {
			_ = ln.Close()
		}
	}
	listen(TCP, cfg.TCP, nil)
	listen(TLS, cfg.TLS, &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: cfg.Certificate})
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Server) Close() error {
	var errs []error
	for _, p := range s.ports {
		errs = append(errs, p.Close())
	}
	s.wg.Wait()
	return errors.Join(errs...)
}

func (s *Server) peer(at netip.AddrPort) bool { return slices.Contains(s.cfg.Peers(), at) }

// now is the clock of packets, which udp.Socket has too.
func now() int64 { return relay.Now() }
