package sip

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"

	"maille/relay/fault"
)

func init() {
	sip.SetDefaultLogger(slog.New(slog.DiscardHandler)) // sipgo logs whole messages, including phone numbers
	sip.UDPMTUSize = 1 << 16                            // respond over UDP to a UDP request, however long the route set is
	// sipgo never forgets a UDP source address, and at its limit drops requests from new ones until a restart. A trunk whose
	// source port varies would reach it. filter.go limits the sources instead.
	sip.ConnectionPoolMaxEntries = 0
}

// server holds the SIP listeners. It exists only while there is at least one trunk.
type server struct {
	service *Service
	agent   *sipgo.UserAgent
	dialogs map[string]*endpoint // by transport
	udp     sip.Addr             // local address of the UDP socket
	sockets []io.Closer
	stop    context.CancelFunc // prevents the listeners from restarting
	serving sync.WaitGroup

	reading     chan struct{} // closed once sipgo reads from the UDP socket
	connections connections
}

// endpoint is this node's client and Contact header for one transport.
type endpoint struct {
	sipgo.DialogUA
	server *server
}

func listen(s *Service) (_ *server, err error) {
	ctx, stop := context.WithCancel(context.Background())
	v := &server{service: s, stop: stop, dialogs: make(map[string]*endpoint), reading: make(chan struct{})}
	v.connections.dialing, v.connections.open = make(map[hop]chan struct{}), make(map[hop]net.Conn)
	defer func() {
		if err != nil {
			v.close()
		}
	}()
	v.agent, err = sipgo.NewUA(sipgo.WithUserAgent("maille"), sipgo.WithUserAgentTransportLayerOptions(
		sip.WithTransportLayerConnectionReuse(true),
		sip.WithTransportLayerTransports(sip.TransportsConfig{TCP: streamTransport(), TLS: &sip.TransportTLS{TransportTCP: streamTransport()}}),
	))
	if err != nil {
		return nil, err
	}
	requests, err := sipgo.NewServer(v.agent)
	if err != nil {
		return nil, err
	}
	requests.OnInvite(v.contained(v.invite))
	requests.OnAck(v.inDialog((*call).onAck))
	requests.OnBye(v.inDialog((*call).onBye))
	requests.OnInfo(v.inDialog((*call).onInfo))
	requests.OnUpdate(v.inDialog((*call).onUpdate))
	requests.OnNotify(v.inDialog((*call).onNotify))
	requests.OnCancel(v.contained(v.unmatchedCancel))
	requests.OnOptions(v.contained(v.options))
	requests.OnNoRoute(v.contained(v.unsupported))
	serve := func(port int, network, transport string, run func() error, socket io.Closer) error {
		v.sockets = append(v.sockets, socket)
		s.deps.Faults.Loop(ctx, &v.serving, "SIP over "+transport, func() { _ = run() }) // ends when close closes the socket
		return v.addClient(network, transport, port)
	}
	if port := s.cfg.Port; port != 0 {
		packets, err := s.deps.Net.ListenPacket("udp", v.listenAddr(port))
		if err != nil {
			return nil, err
		}
		known := &knownPackets{PacketConn: packets, known: s.listsAddr, reading: sync.OnceFunc(func() { close(v.reading) })}
		udp := &checkedPackets{known, s.refuseMalformed}
		if a, ok := packets.LocalAddr().(*net.UDPAddr); ok {
			v.udp = sip.Addr{IP: a.IP, Port: a.Port}
		}
		if err := serve(port, "udp", "UDP", func() error { return requests.ServeUDP(udp) }, packets); err != nil {
			return nil, err
		}
		l, err := s.deps.Net.Listen("tcp", v.listenAddr(port))
		if err != nil {
			return nil, err
		}
		tcp := &checkedListener{v.guardListener(l), s.refuseMalformed}
		if err := serve(port, "tcp", "TCP", func() error { return requests.ServeTCP(tcp) }, l); err != nil {
			return nil, err
		}
	}
	if port := s.cfg.TLS; port != 0 {
		l, err := s.deps.Net.Listen("tcp", v.listenAddr(port))
		if err != nil {
			return nil, err
		}
		secure := tls.NewListener(v.guardListener(l), &tls.Config{GetCertificate: s.certificate, MinVersion: tls.VersionTLS12})
		if err := serve(port, "tls", "TLS", func() error { return requests.ServeTLS(&checkedListener{secure, s.refuseMalformed}) }, l); err != nil {
			return nil, err
		}
	}
	return v, nil
}

func (v *server) listenAddr(port int) string {
	return net.JoinHostPort(v.service.deps.Config.Bind, strconv.Itoa(port))
}

// addClient creates the client that sends requests over the given transport.
func (v *server) addClient(network, transport string, port int) error {
	host := v.service.address(netip.Addr{}).String()
	client, err := sipgo.NewClient(v.agent, sipgo.WithClientHostname(host), sipgo.WithClientPort(port), sipgo.WithClientNAT())
	if err != nil {
		return err
	}
	contact := sip.ContactHeader{Address: sip.Uri{Scheme: "sip", User: "maille", Host: host, Port: port}}
	if network != "udp" {
		contact.Address.UriParams = sip.HeaderParams{{K: "transport", V: network}}
	}
	v.dialogs[transport] = &endpoint{sipgo.DialogUA{Client: client, ContactHDR: contact}, v}
	return nil
}

// close frees the ports at once. The rest ends in the background, after closeGrace.
func (v *server) close() {
	v.stop()
	v.connections.close()
	for _, s := range v.sockets {
		_ = s.Close()
	}
	v.service.deps.Faults.Unit(fault.Call, nil).Go(&v.service.closing, func() {
		v.serving.Wait()
		if v.agent != nil {
			_ = v.agent.Close()
		}
	})
}

// address returns the address of this node to advertise to a peer, preferring the peer's address family.
func (s *Service) address(of netip.Addr) netip.Addr {
	all := s.deps.Addresses
	for _, a := range all {
		if a.Is4() == of.Is4() || !of.IsValid() {
			return a
		}
	}
	return all[0]
}

// inDialog returns a handler that dispatches in-dialog requests to their call.
func (v *server) inDialog(do func(*call, *sip.Request, sip.ServerTransaction)) sipgo.RequestHandler {
	return v.contained(func(req *sip.Request, tx sip.ServerTransaction) {
		id, err := sip.DialogIDFromRequestUAS(req)
		c := v.service.call(id)
		switch {
		case err == nil && c != nil:
			if c.unit.Do(func() { c.dispatch(do, req, tx) }) != nil {
				respondPanicked(req, tx)
			}
		case req.IsAck():
		case err == nil && v.isRinging(req):
			respondEarly(req, tx)
		default:
			respond(req, tx, sip.StatusCallTransactionDoesNotExists, "Call Does Not Exist")
		}
	})
}

// isRinging reports whether req belongs to an early dialog of an outbound call.
func (v *server) isRinging(req *sip.Request) bool {
	c := v.service.call(req.CallID().Value())
	return c != nil && c.out != nil && c.out.tag == toTag(req)
}

// contained wraps a handler so that a panic fails only its request. Once a request belongs to a call, that call's own
// unit recovers the panic.
func (v *server) contained(do sipgo.RequestHandler) sipgo.RequestHandler {
	return func(req *sip.Request, tx sip.ServerTransaction) {
		unit := v.service.deps.Faults.Unit(fault.Call, func(error) { respondPanicked(req, tx) }, "source", req.Source())
		_ = unit.Do(func() { do(req, tx) })
	}
}

// respondPanicked answers a request whose handler panicked. The transaction ignores this if it has a final response.
func respondPanicked(req *sip.Request, tx sip.ServerTransaction) {
	if !req.IsAck() {
		respond(req, tx, sip.StatusInternalServerError, "Server Internal Error")
	}
}

// options answers OPTIONS requests, which trunks use to check whether this node accepts calls.
func (v *server) options(req *sip.Request, tx sip.ServerTransaction) {
	if to := req.To(); to != nil && to.Params.Has("tag") {
		v.inDialog((*call).onOptions)(req, tx)
		return
	}
	switch {
	case !v.fromTrunk(req), refuseExtensions(req, tx):
	case !v.service.accepting():
		respond(req, tx, sip.StatusServiceUnavailable, "Service Unavailable")
	default:
		respond(req, tx, sip.StatusOK, "OK", capabilities()...)
	}
}

// unsupported rejects requests with methods that calls do not need.
func (v *server) unsupported(req *sip.Request, tx sip.ServerTransaction) {
	if v.fromTrunk(req) && !req.IsAck() {
		respond(req, tx, sip.StatusMethodNotAllowed, "Method Not Allowed", capabilities()...)
	}
}

// unmatchedCancel answers a CANCEL for which sipgo has found no INVITE (RFC 3261 section 9.2).
func (v *server) unmatchedCancel(req *sip.Request, tx sip.ServerTransaction) {
	if v.fromTrunk(req) {
		respond(req, tx, sip.StatusCallTransactionDoesNotExists, "Transaction Does Not Exist")
	}
}

// fromTrunk reports whether a request outside a dialog gets a response. A trunk that only has a password lists no
// address, so it gets one over TCP and TLS. There the source address cannot be spoofed to reflect traffic.
func (v *server) fromTrunk(req *sip.Request) bool {
	from := sourceOf(req)
	return v.service.listsAddr(from.addr.Addr()) || from.transport != "UDP" && v.service.allowsAddr(from.addr.Addr())
}

func respond(req *sip.Request, tx sip.ServerTransaction, status int, text string, headers ...sip.Header) {
	res := sip.NewResponseFromRequest(req, status, text, nil)
	for _, h := range headers {
		res.AppendHeader(h)
	}
	_ = tx.Respond(res) // on failure, the sender retransmits the request
}
