package sip

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/bench/sim"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/sip/dsp"
	"maille/proto/livekit"
	"maille/relay"
)

// zone is a resolver. Its keys are host names, and SRV names such as _sip._udp.example.org. The values are IP addresses
// and host:port targets respectively.
type zone map[string][]string

func (z zone) LookupSRV(_ context.Context, service, proto, name string) (_ string, out []*net.SRV, _ error) {
	for _, target := range z["_"+service+"._"+proto+"."+name] {
		host, port, _ := sip.ParseAddr(target)
		out = append(out, &net.SRV{Target: host + ".", Port: uint16(port)})
	}
	return "", out, nil
}

func (z zone) LookupNetIP(_ context.Context, _, host string) (out []netip.Addr, err error) {
	for _, a := range z[host] {
		out = append(out, netip.MustParseAddr(a))
	}
	if out == nil {
		err = &net.DNSError{Name: host, IsNotFound: true}
	}
	return out, err
}

// trunkName is the only name in the certificate of a stage's peers.
const trunkName = "sip.example.org"

// stage is a node with all three transports, and SIP peers whose every message a test scripts.
type stage struct {
	*fixture
	node  *testNode
	hosts map[string]*sim.Host
	cert  tls.Certificate
}

// runStage runs test in a synctest bubble.
func runStage(t *testing.T, test func(*testing.T, *stage), changes ...func(*feature.Deps)) {
	synctest.Test(t, func(t *testing.T) {
		public, private, _ := ed25519.GenerateKey(nil)
		template := &x509.Certificate{DNSNames: []string{trunkName}, NotAfter: time.Now().Add(time.Hour)}
		der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
		check(t, err)
		key, err := x509.MarshalPKCS8PrivateKey(private)
		check(t, err)
		file := filepath.Join(t.TempDir(), "both.pem")
		both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
		check(t, os.WriteFile(file, both, 0o600))
		c := withPorts
		c.TLS, c.Cert, c.Key = 5061, file, file
		s := &stage{fixture: newFixture(t), hosts: map[string]*sim.Host{}, cert: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}}
		t.Cleanup(func() { time.Sleep(time.Minute) }) // let sipgo's transaction timers expire
		s.node = s.start("paris", c, changes...)
		s.node.roots = x509.NewCertPool()
		s.node.roots.AppendCertsFromPEM(both)
		test(t, s)
	})
}

// withPassword gives the trunk a password.
func withPassword(addresses ...string) func(*feature.Deps) {
	return func(d *feature.Deps) {
		d.Config.SIP.Trunks = config.SIPTrunks{{Name: "lab", Addresses: addresses, Username: "maille", Password: "secret"}}
	}
}

// hangUp ends the node's calls from its side.
func (s *stage) hangUp() { s.eachCall(func(c *call) { c.cancel(errOver) }) }

func (s *stage) eachCall(do func(*call)) {
	s.node.Service.mu.Lock()
	defer s.node.Service.mu.Unlock()
	for _, c := range s.node.calls {
		do(c)
	}
}

func (s *stage) wantCalls(n int) {
	s.t.Helper()
	if time.Sleep(time.Second); s.node.Stats().Calls != n {
		s.t.Fatalf("%d calls, want %d; log:\n%s", s.node.Stats().Calls, n, &s.node.log)
	}
}

// dialOut places a call that belongs to no room. The channel receives the result of its INVITE.
func (s *stage) dialOut(address, transport string, changes ...func(*livekit.CreateSIPParticipantRequest)) (*call, chan error) {
	s.t.Helper()
	q := &livekit.CreateSIPParticipantRequest{SipCallTo: "+33602"}
	for _, change := range changes {
		change(q)
	}
	c, err := s.node.newOutgoing(s.t.Context(), q, &livekit.SIPOutboundTrunkInfo{
		Address: address, Numbers: []string{"+33100"}, AuthUsername: "maille", AuthPassword: "secret",
		Transport: livekit.SIPTransport(livekit.SIPTransport_value["SIP_TRANSPORT_"+transport]),
	}, s.node.deps.Destinations.Check)
	check(s.t, err)
	check(s.t, s.node.add(c, arrival{}))
	result := make(chan error, 1)
	go func() {
		defer s.node.remove(c)
		defer c.close()
		c.start(c.media.read)
		a := <-c.invite(c.ctx).answer
		if result <- a.err; a.err == nil {
			c.liveness = liveness{startedAt: relay.Now(), heldAt: relay.Now(), probedAt: relay.Now(), pingedAt: relay.Now()}
			for c.ctx.Err() == nil { // the media loop without its audio, which would take most of a test's time
				select {
				case <-c.ctx.Done():
				case <-time.After(housekeepingFrames * dsp.FrameTime):
					c.checkLiveness(relay.Now())
				}
			}
			c.hangUp()
		}
		<-c.out.inviteDone
	}()
	return c, result
}

// peer is a phone or a proxy that listens on one address.
type peer struct {
	t         *testing.T
	host      *sim.Host
	transport string
	addr      string
	inbox     chan message
	packets   net.PacketConn
	sent      int
	pings     atomic.Int64 // keep-alives received

	mu    sync.Mutex // guards conns
	conns []net.Conn
}

// message is a SIP message and the way back to its sender.
type message struct {
	sip.Message
	reply func([]byte)
}

func (m message) header(name string) string {
	var values []string
	for _, h := range m.GetHeaders(name) {
		values = append(values, h.Value())
	}
	return strings.Join(values, ", ")
}

func (m message) uri() string { return m.Message.(*sip.Request).Recipient.String() }

func (s *stage) peer(transport, addr string) *peer {
	ip, _, _ := net.SplitHostPort(addr)
	if s.hosts[ip] == nil {
		s.hosts[ip] = s.sockets.Host(ip, "here", ip)
	}
	p := &peer{t: s.t, host: s.hosts[ip], transport: transport, addr: addr, inbox: make(chan message, 100)}
	if transport == "UDP" {
		var err error
		p.packets, err = p.host.ListenPacket("udp", addr)
		check(s.t, err)
		s.t.Cleanup(func() { _ = p.packets.Close() })
		go func() {
			for b := make([]byte, 4096); ; {
				n, from, err := p.packets.ReadFrom(b)
				if err != nil {
					return
				}
				if m, err := sip.ParseMessage(slices.Clone(b[:n])); err == nil {
					p.inbox <- message{m, func(b []byte) { _, _ = p.packets.WriteTo(b, from) }}
				}
			}
		}()
		return p
	}
	l, err := p.host.Listen("tcp", addr)
	check(s.t, err)
	s.t.Cleanup(func() { _ = l.Close(); p.disconnect() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			if transport == "TLS" {
				conn = tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{s.cert}})
			}
			p.adopt(conn)
		}
	}()
	return p
}

func (p *peer) adopt(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = append(p.conns, conn)
	go func() {
		parser := sip.NewParser().NewSIPStream()
		for b := make([]byte, 4096); ; {
			n, err := conn.Read(b)
			if err != nil {
				return
			}
			if string(b[:n]) == "\r\n\r\n" {
				p.pings.Add(1)
				_, _ = conn.Write(b[:2])
				continue
			}
			_ = parser.ParseSIPStream(b[:n], func(m sip.Message) { p.inbox <- message{m, func(b []byte) { _, _ = conn.Write(b) }} })
		}
	}()
}

func (p *peer) connections() []net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.conns
}

// disconnect closes the peer's connections, and waits until the node has noticed.
func (p *peer) disconnect() {
	p.mu.Lock()
	conns := p.conns
	p.conns = nil
	p.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close()
	}
	time.Sleep(100 * time.Millisecond)
}

// write sends text to the node, over a new connection if there is none.
func (p *peer) write(text string) {
	if p.transport == "UDP" {
		_, _ = p.packets.WriteTo([]byte(text), &net.UDPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 5060})
		return
	}
	if len(p.connections()) == 0 {
		conn, err := p.host.DialContext(p.t.Context(), "tcp", fmt.Sprint("10.0.0.1:", sip.DefaultPort(p.transport)))
		check(p.t, err)
		if p.transport == "TLS" {
			secure := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
			check(p.t, secure.Handshake())
			conn = secure
		}
		p.adopt(conn)
	}
	_, _ = p.connections()[0].Write([]byte(text))
}

// expectWithin returns the next message, which must be the given method or status. It skips OPTIONS probes, which it
// answers, and 100 responses.
func (p *peer) expectWithin(timeout time.Duration, want string) message {
	p.t.Helper()
	for deadline := time.After(timeout); ; {
		got := "nothing"
		var m message
		select {
		case m = <-p.inbox:
			if got = string(m.CSeq().MethodName); !isRequest(m) {
				got = fmt.Sprint(m.Message.(*sip.Response).StatusCode)
			}
		case <-deadline:
		}
		switch got {
		case want:
			return m
		case "OPTIONS":
			p.respond(m, 200)
		case "100":
		default:
			p.t.Fatalf("%s got %s, want %s:\n%v", p.addr, got, want, m.Message)
		}
	}
}

func isRequest(m message) bool {
	_, ok := m.Message.(*sip.Request)
	return ok
}

func (p *peer) expect(want string) message { p.t.Helper(); return p.expectWithin(time.Second, want) }

// discard drops the messages that have arrived.
func (p *peer) discard() {
	for len(p.inbox) > 0 {
		<-p.inbox
	}
}

const pcmuSDP = "v=0\r\no=- 1 1 IN IP4 " + phoneIP + "\r\ns=-\r\nc=IN IP4 " + phoneIP + "\r\nt=0 0\r\nm=audio 4000 RTP/AVP 0\r\n"

// format completes a message. A line that starts with v=0 is its body. A Contact is added unless lines has one.
func (p *peer) format(lines ...string) string {
	body := ""
	if i := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "v=0") }); i >= 0 {
		body, lines[i] = lines[i], "Content-Type: application/sdp"
	}
	if !slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l, "Contact:") }) {
		lines = append(lines, fmt.Sprintf("Contact: <sip:p@%s;transport=%s>", p.addr, strings.ToLower(p.transport)))
	}
	return strings.Join(append(lines, fmt.Sprint("Content-Length: ", len(body)), "", body), "\r\n")
}

// respond responds to a request. The To header gets the tag p, unless lines has such a header.
func (p *peer) respond(m message, status int, lines ...string) {
	if !slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l, "To:") }) {
		lines = append(lines, "To: <"+m.To().Address.String()+">;tag="+cmp.Or(toTag(m), "p"))
	}
	all := []string{fmt.Sprintf("SIP/2.0 %d Reason", status)}
	for _, name := range []string{"Via", "From", "Call-ID", "CSeq"} {
		all = append(all, name+": "+m.header(name))
	}
	m.reply([]byte(p.format(append(all, lines...)...)))
}

// leg is a dialog as the phone sees it.
type leg struct {
	callID, from, to string
	cseq             int
	answer           message // the node's 200, for an inbound call
}

var legs atomic.Int64

func newLeg() *leg {
	return &leg{callID: fmt.Sprint("leg", legs.Add(1)), from: "<sip:+33601@phones.example.org>;tag=p", to: "<sip:+33100@10.0.0.1>"}
}

// send sends a request in a new transaction. A CANCEL belongs to the previous one.
func (p *peer) send(l *leg, method string, lines ...string) {
	if method != "CANCEL" {
		p.sent++
	}
	if method != "ACK" && method != "CANCEL" {
		l.cseq++
	}
	p.write(p.format(append([]string{
		method + " sip:+33100@10.0.0.1 SIP/2.0", fmt.Sprintf("Via: SIP/2.0/%s %s;branch=z9hG4bK%s-%d", p.transport, p.addr, l.callID, p.sent),
		"From: " + l.from, "To: " + l.to, "Call-ID: " + l.callID, fmt.Sprint("CSeq: ", l.cseq, " ", method),
	}, lines...)...))
}

// refused sends an INVITE, and acknowledges the expected failure.
func (p *peer) refused(l *leg, status string, lines ...string) message {
	p.t.Helper()
	p.send(l, "INVITE", append(lines, pcmuSDP)...)
	res := p.expect(status)
	p.sent--
	p.send(l, "ACK")
	return res
}

// invite sends an INVITE or a re-INVITE, and acknowledges its answer.
func (p *peer) invite(l *leg, lines ...string) *leg {
	p.t.Helper()
	if !slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l, "v=0") }) {
		lines = append(lines, pcmuSDP)
	}
	p.send(l, "INVITE", lines...)
	l.answer = p.expect("200")
	l.to = l.answer.header("To")
	p.send(l, "ACK")
	time.Sleep(100 * time.Millisecond)
	return l
}

// pickUp answers the node's INVITE.
func (p *peer) pickUp(invite message, lines ...string) *leg {
	p.respond(invite, 200, append(lines, pcmuSDP)...)
	return &leg{callID: invite.header("Call-ID"), from: invite.header("To") + ";tag=p", to: invite.header("From")}
}

// wantHeaders checks pairs of header names and values.
func wantHeaders(t *testing.T, m message, pairs ...string) {
	t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if got := m.header(pair[0]); got != pair[1] {
			t.Errorf("%s is %q, want %q", pair[0], got, pair[1])
		}
	}
}
