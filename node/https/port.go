package https

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/mholt/acmez/v3"

	"maille/node/feature"
	"maille/node/https/certificate"
	"maille/node/limits/eviction"
	"maille/node/limits/machinesize"
	"maille/node/limits/rejection"
	"maille/node/signal"
	"maille/relay/fault"
)

const (
	// handshakeTimeout limits the time from connecting to the first byte after the TLS handshake. It allows for several
	// retransmissions on a lossy network.
	handshakeTimeout = 10 * time.Second
	// acceptRetryDelay is the pause after a failed Accept, for example when file descriptors run out.
	acceptRetryDelay = 100 * time.Millisecond
	// maxSTUNByte is the highest first byte of a STUN message (RFC 7983 section 7), with which every TURN connection
	// starts. An HTTP request starts with a letter.
	maxSTUNByte = 3
	// maxAnonymous limits the connections that have not presented a credential by opening a WebSocket or a TURN
	// allocation. Together with the limits on those, it stays below the port's limit on all connections.
	maxAnonymous = 4096
)

// protocols are the ALPN values that the port accepts, in order of preference. stun.turn is from RFC 7443.
var protocols = []string{acmez.ACMETLS1Protocol, "http/1.1", "stun.turn"}

// port terminates TLS and passes each connection to the listener for its protocol.
type port struct {
	deps       feature.Deps
	tcp        net.Listener
	tls        *tls.Config
	handshakes rejection.Handshakes
	anonymous  eviction.Pool
	http, turn *listener
	wg         sync.WaitGroup
}

func openPort(d feature.Deps, certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)) (*port, error) {
	ln, err := d.Net.Listen("tcp", d.Config.BindAddr(d.Config.HTTPS.Port))
	if err != nil {
		return nil, err
	}
	p := &port{
		deps: d, tcp: rejection.Listen(ln, machinesize.Scale(signal.MaxConnections), 0, d.Refused),
		tls: tlsConfig(certificate), handshakes: rejection.NewHandshakes(),
		anonymous: eviction.Pool{Limit: maxAnonymous}, http: newListener(ln.Addr()), turn: newListener(ln.Addr()),
	}
	fault.Critical(&p.wg, p.accept)
	return p, nil
}

// tlsConfig negotiates ALPN only with clients that offer one of protocols. crypto/tls would reject the others, and TURN
// clients do not agree on what to offer.
func tlsConfig(get func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *tls.Config {
	plain, negotiating := certificate.ServerConfig(get), certificate.ServerConfig(get)
	negotiating.NextProtos = protocols
	plain.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.ContainsFunc(hello.SupportedProtos, func(p string) bool { return slices.Contains(protocols, p) }) {
			return negotiating, nil
		}
		return nil, nil
	}
	return plain
}

func (p *port) accept() {
	for {
		c, err := p.tcp.Accept()
		if errors.Is(err, net.ErrClosed) {
			for s := p.anonymous.Next(); s != nil; s = p.anonymous.Next() {
				_ = s.Close()
			}
			return
		}
		if err != nil {
			p.deps.Log.Warn("the HTTPS port failed to accept a connection", "err", err)
			time.Sleep(acceptRetryDelay)
			continue
		}
		s := &socket{Conn: c, anonymous: &p.anonymous, closed: make(chan struct{})}
		for _, evicted := range p.anonymous.Add(s, 1) {
			p.deps.Refused.Add(rejection.Connection)
			_ = evicted.Close()
		}
		unit := p.deps.Faults.Unit(fault.Session, func(error) { _ = s.Close() }, "remote", c.RemoteAddr())
		unit.Go(&p.wg, func() {
			if !p.route(s, unit) {
				_ = s.Close()
			}
		})
	}
}

// route runs the handshake, and reports whether a listener has taken over the connection.
func (p *port) route(s *socket, unit *fault.Unit) bool {
	_ = s.SetDeadline(time.Now().Add(handshakeTimeout))
	transport := &struct{ net.Conn }{s} // replaceable, so that pacing can be added below TLS
	secure, handshake := p.handshakes.Server(transport, p.tls, s.closed)
	if err := handshake(); err != nil {
		if plain, ok := errors.AsType[tls.RecordHeaderError](err); ok && plain.Conn != nil {
			_, _ = io.WriteString(s, "HTTP/1.0 400 Bad Request\r\n\r\nThis port requires TLS. Use https:// or wss://.\n")
		}
		return false
	}
	if secure.ConnectionState().NegotiatedProtocol == acmez.ACMETLS1Protocol {
		return false // the handshake was the whole challenge (RFC 8737 section 4)
	}
	c := &conn{Conn: secure, first: make([]byte, 1), socket: s, unit: unit}
	if _, err := io.ReadFull(secure, c.first); err != nil {
		return false
	}
	_ = s.SetDeadline(time.Time{})
	if c.first[0] <= maxSTUNByte {
		return p.turn.deliver(c) // TURN carries media, and has higher rate limits of its own
	}
	transport.Conn = rejection.PacedConn(s, signal.ConnectionRate, signal.ConnectionBurst)
	return p.http.deliver(c)
}

// close closes the port and its anonymous connections. The others belong to the servers that accepted them.
func (p *port) close() error {
	err := errors.Join(p.tcp.Close(), p.http.Close(), p.turn.Close())
	p.wg.Wait()
	return err
}
