package phone

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strconv"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"

	"maille/node/guard"
)

const (
	// maxConnections bounds the TCP connections of all trunks, and trunkConnections those of one address.
	maxConnections   = 1000
	trunkConnections = 200
)

func init() {
	sip.SetDefaultLogger(slog.New(slog.DiscardHandler)) // it logs whole messages, with numbers
	sip.UDPMTUSize = 1 << 16                            // an answer goes where the request came from, however long the route is
}

// server is what listens for SIP, while there is a trunk.
type server struct {
	service *Service
	agent   *sipgo.UserAgent
	dialogs map[string]*sipgo.DialogUA // by transport
	udp     sip.Addr                   // of the socket
	sockets []io.Closer
}

func listen(s *Service) (_ *server, err error) {
	v := &server{service: s, dialogs: make(map[string]*sipgo.DialogUA)}
	defer func() {
		if err != nil {
			v.close()
		}
	}()
	v.agent, err = sipgo.NewUA(sipgo.WithUserAgent("maille"), sipgo.WithUserAgentTransportLayerOptions(sip.WithTransportLayerConnectionReuse(true)))
	if err != nil {
		return nil, err
	}
	requests, err := sipgo.NewServer(v.agent)
	if err != nil {
		return nil, err
	}
	requests.OnInvite(v.protected(v.invite))
	requests.OnAck(v.inDialog((*call).acknowledged))
	requests.OnBye(v.inDialog((*call).bye))
	requests.OnInfo(v.inDialog((*call).info))
	requests.OnUpdate(v.inDialog((*call).change))
	requests.OnNotify(v.inDialog((*call).notified))
	requests.OnOptions(v.options)
	requests.OnNoRoute(v.others)
	serve := func(port int, network, transport string, run func() error, socket io.Closer) error {
		v.sockets = append(v.sockets, socket)
		go run() //nolint:errcheck // ends when close closes the socket
		return v.speak(network, transport, port)
	}
	if port := s.cfg.SIP.Port; port != 0 {
		packets, err := s.cfg.Net.ListenPacket("udp", v.at(port))
		if err != nil {
			return nil, err
		}
		udp := &knownPackets{packets, s.names}
		if a, ok := packets.LocalAddr().(*net.UDPAddr); ok {
			v.udp = sip.Addr{IP: a.IP, Port: a.Port}
		}
		if err := serve(port, "udp", "UDP", func() error { return requests.ServeUDP(udp) }, packets); err != nil {
			return nil, err
		}
		l, err := s.cfg.Net.Listen("tcp", v.at(port))
		if err != nil {
			return nil, err
		}
		tcp := v.bounded(l)
		if err := serve(port, "tcp", "TCP", func() error { return requests.ServeTCP(tcp) }, l); err != nil {
			return nil, err
		}
	}
	if port := s.cfg.SIP.TLS; port != 0 {
		l, err := s.cfg.Net.Listen("tcp", v.at(port))
		if err != nil {
			return nil, err
		}
		secure := tls.NewListener(v.bounded(l), &tls.Config{GetCertificate: s.cfg.Certificate, MinVersion: tls.VersionTLS12})
		if err := serve(port, "tls", "TLS", func() error { return requests.ServeTLS(secure) }, l); err != nil {
			return nil, err
		}
	}
	return v, nil
}

func (v *server) at(port int) string { return net.JoinHostPort(v.service.cfg.Bind, strconv.Itoa(port)) }

// speak makes what sends requests in calls that came by a transport.
func (v *server) speak(network, transport string, port int) error {
	host := v.service.address(netip.Addr{}).String()
	client, err := sipgo.NewClient(v.agent, sipgo.WithClientHostname(host), sipgo.WithClientPort(port), sipgo.WithClientNAT())
	if err != nil {
		return err
	}
	contact := sip.ContactHeader{Address: sip.Uri{Scheme: "sip", User: "maille", Host: host, Port: port}}
	if network != "udp" {
		contact.Address.UriParams = sip.HeaderParams{{K: "transport", V: network}}
	}
	// Requests go to where the call came from, which is the trunk, and not to where it says that it is.
	v.dialogs[transport] = &sipgo.DialogUA{Client: client, ContactHDR: contact, RewriteContact: true}
	return nil
}

func (v *server) close() {
	if v.agent != nil {
		_ = v.agent.Close()
	}
	for _, s := range v.sockets {
		_ = s.Close()
	}
}

// address returns the address of this node for somebody at an address: of the same family, if there is one.
func (s *Service) address(of netip.Addr) netip.Addr {
	all := s.cfg.Addresses()
	for _, a := range all {
		if a.Is4() == of.Is4() || !of.IsValid() {
			return a
		}
	}
	return all[0]
}

// inDialog returns the handler of requests that belong to a call.
func (v *server) inDialog(do func(*call, *sip.Request, sip.ServerTransaction)) sipgo.RequestHandler {
	return v.protected(func(req *sip.Request, tx sip.ServerTransaction) {
		id, err := sip.DialogIDFromRequestUAS(req)
		c := v.service.call(id)
		switch {
		case err == nil && c != nil:
			do(c, req, tx)
		case !req.IsAck():
			respond(req, tx, sip.StatusCallTransactionDoesNotExists, "Call Does Not Exist")
		}
	})
}

// protected returns a handler whose panic costs one call only.
func (v *server) protected(do sipgo.RequestHandler) sipgo.RequestHandler {
	return func(req *sip.Request, tx sip.ServerTransaction) {
		defer v.service.recovered()
		do(req, tx)
	}
}

// options answers those who ask if this node takes calls.
func (v *server) options(req *sip.Request, tx sip.ServerTransaction) {
	if to := req.To(); to != nil && to.Params.Has("tag") {
		v.inDialog((*call).fine)(req, tx)
		return
	}
	switch {
	case !v.fromTrunk(req):
	case v.service.full():
		respond(req, tx, sip.StatusServiceUnavailable, "Service Unavailable")
	default:
		respond(req, tx, sip.StatusOK, "OK")
	}
}

// others refuses requests that calls do not need.
func (v *server) others(req *sip.Request, tx sip.ServerTransaction) {
	if v.fromTrunk(req) && !req.IsAck() {
		respond(req, tx, sip.StatusMethodNotAllowed, "Method Not Allowed")
	}
}

// fromTrunk reports whether a trunk names the address of a request. Trunks with a password alone prove
// themselves only by an INVITE, so others at their addresses get no answer.
func (v *server) fromTrunk(req *sip.Request) bool {
	a, err := netip.ParseAddrPort(req.Source())
	return err == nil && v.service.names(a.Addr())
}

func respond(req *sip.Request, tx sip.ServerTransaction, status int, text string, headers ...sip.Header) {
	res := sip.NewResponseFromRequest(req, status, text, nil)
	for _, h := range headers {
		res.AppendHeader(h)
	}
	_ = tx.Respond(res) // whoever asked asks again
}

// knownPackets drops datagrams from addresses that no trunk names. Trunks with a password alone use TCP: anybody can
// forge the address of a datagram, and sipgo remembers each.
type knownPackets struct {
	net.PacketConn
	known func(netip.Addr) bool
}

func (k *knownPackets) ReadFrom(b []byte) (int, net.Addr, error) {
	for failed := 0; ; {
		n, from, err := k.PacketConn.ReadFrom(b)
		a, ok := from.(*net.UDPAddr)
		switch {
		case err != nil:
			if failed++; errors.Is(err, net.ErrClosed) || failed == 100 { // else an ICMP error, which each comes once
				return 0, nil, err
			}
		case ok && k.known(a.AddrPort().Addr()):
			return n, from, nil
		}
	}
}

// bounded closes connections from addresses that no trunk has, and those beyond their number.
func (v *server) bounded(l net.Listener) net.Listener {
	s := v.service
	return guard.Listen(&knownListener{l, s.knows}, maxConnections, trunkConnections, s.cfg.Refused)
}

type knownListener struct {
	net.Listener
	known func(netip.Addr) bool
}

func (k *knownListener) Accept() (net.Conn, error) {
	for {
		c, err := k.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if a, ok := c.RemoteAddr().(*net.TCPAddr); ok && k.known(a.AddrPort().Addr()) {
			return c, nil
		}
		_ = c.Close()
	}
}
