package link

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/bench/fasttest"
	"maille/relay"
	"maille/relay/track"
)

func TestMain(m *testing.M) {
	fasttest.UseWorkers()
	fasttest.UseMemory()
	fasttest.UseOneThread()
	goleak.VerifyTestMain(m)
}

// testCA signs the certificates of a test's nodes.
type testCA struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newTestCA(t testing.TB) *testCA {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	tmpl := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(1000 * time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, _ := x509.ParseCertificate(der)
	return &testCA{cert, key}
}

// testIdentity is a node's TLS identity. cert is nil for a node without a certificate.
type testIdentity struct {
	ca   *testCA
	cert *tls.Certificate
}

func (ca *testCA) issue(t testing.TB, name string) *testIdentity {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	tmpl := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(1000 * time.Hour),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, ca.cert, key.Public(), ca.key)
	if err != nil {
		t.Fatal(err)
	}
	return &testIdentity{ca: ca, cert: &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}}
}

func (i *testIdentity) config(alpn []string) *tls.Config {
	pool := x509.NewCertPool()
	pool.AddCert(i.ca.cert)
	c := &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: alpn, RootCAs: pool, ClientCAs: pool,
		ClientAuth: tls.RequireAndVerifyClientCert,
	}
	if i.cert != nil {
		c.Certificates = []tls.Certificate{*i.cert}
	}
	return c
}

func (i *testIdentity) ServerTLS(alpn ...string) *tls.Config { return i.config(alpn) }

func (i *testIdentity) ClientTLS(peer string, alpn ...string) *tls.Config {
	c := i.config(alpn)
	c.ServerName = peer
	return c
}

func (i *testIdentity) PeerName(st tls.ConnectionState) (string, error) {
	if len(st.PeerCertificates) == 0 {
		return "", errors.New("no certificate")
	}
	return st.PeerCertificates[0].Subject.CommonName, nil
}

// node is an endpoint whose handler serves the given tracks and records its calls.
type node struct {
	t    testing.TB
	name string
	host *host
	*Endpoint

	mu       sync.Mutex
	tracks   map[relay.TrackID]*track.Track
	ups      []*Session
	downs    []error
	messages map[string][]string
	onUp     func(*Session)
	gates    map[string]chan struct{} // Serve blocks until its room's channel is closed
	stalls   map[string]chan struct{} // by link channel; Message blocks until it is closed
}

func startNode(t testing.TB, n *network, id Identity, name, ip string, change ...func(*Config)) *node {
	nd := &node{
		t: t, name: name, host: n.host(ip),
		tracks: make(map[relay.TrackID]*track.Track), messages: make(map[string][]string),
	}
	cfg := Config{Self: name, Conn: nd.host, TLS: id, Handler: nd, ListenAnyPort: nd.host.listenAnyPort}
	for _, f := range change {
		f(&cfg)
	}
	e, err := Listen(cfg)
	if err != nil {
		t.Fatal(err)
	}
	nd.Endpoint = e
	return nd
}

func (n *node) stop() {
	if err := n.Endpoint.Close(); err != nil {
		n.t.Error(err)
	}
}

func (n *node) Up(s *Session) {
	n.mu.Lock()
	n.ups = append(n.ups, s)
	f := n.onUp
	n.mu.Unlock()
	if f != nil {
		f(s)
	}
}

func (n *node) Down(s *Session, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.downs = append(n.downs, err)
}

func (n *node) Message(s *Session, channel string, msg []byte) {
	n.mu.Lock()
	stall := n.stalls[channel]
	n.mu.Unlock()
	if stall != nil {
		select {
		case <-stall:
		case <-s.Done():
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.messages[channel] = append(n.messages[channel], string(msg))
}

// stall makes Message block on the given channels until resume is called.
func (n *node) stall(channels ...string) (resume func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	stall := make(chan struct{})
	n.stalls = make(map[string]chan struct{})
	for _, name := range channels {
		n.stalls[name] = stall
	}
	return func() { close(stall) }
}

// received returns the messages that have arrived on a channel.
func (n *node) received(channel string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.messages[channel]
}

func (n *node) Serve(s *Session, ref TrackRef) (*track.Track, error) {
	n.mu.Lock()
	gate := n.gates[ref.Room]
	n.mu.Unlock()
	if gate != nil {
		<-gate
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if tr := n.tracks[ref.ID]; tr != nil {
		return tr, nil
	}
	return nil, errors.New("unknown track")
}

func (n *node) counts() (ups, downs int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.ups), len(n.downs)
}

// pair is two connected nodes, a and b.
type pair struct {
	*network
	a, b *node
}

func newPair(t testing.TB, c conditions, change ...func(*Config)) *pair {
	n, ca := newNetwork(t, 1), newTestCA(t)
	p := &pair{network: n}
	p.a = startNode(t, n, ca.issue(t, "a"), "a", "10.0.0.1", change...)
	p.b = startNode(t, n, ca.issue(t, "b"), "b", "10.0.0.2", change...)
	p.Path("west", "east", c)
	p.a.Peer("b", "10.0.0.2:7883")
	p.b.Peer("a", "10.0.0.1:7883")
	return p
}

func (p *pair) stop() {
	p.a.stop()
	p.b.stop()
	p.Close()
}

// counts returns the number of packets dropped on the way from a to b, and the number of bytes delivered, including
// headers.
func (p *pair) counts() (dropped, bytes int) {
	st := p.Stats(p.a.host.ip, p.b.host.ip)
	return int(st.Lost + st.Queue + st.TooBig + st.Dropped), int(st.DeliveredBytes + 28*st.Delivered)
}

// backlog returns how long a new packet to b would wait at the bottleneck.
func (p *pair) backlog() time.Duration { return p.Waiting(p.a.host.ip, p.b.host.ip) }

// track returns a track that node a serves and a matching local track for node b.
func (p *pair) track(id relay.TrackID, kind relay.Kind) (origin, here *track.Track) {
	origin, here = track.New(id, kind, ""), track.New(id, kind, "")
	p.a.mu.Lock()
	defer p.a.mu.Unlock()
	p.a.tracks[id] = origin
	return origin, here
}

// sessions waits until both nodes have a session.
func (p *pair) sessions(t testing.TB) (a, b *Session) {
	for range 100 {
		settle(100 * time.Millisecond)
		if a, b := p.a.Session("b"), p.b.Session("a"); a != nil && b != nil {
			return a, b
		}
	}
	t.Fatal("no session within 10 s")
	return nil, nil
}

// source is a relay.Source that records the requests it receives.
type source struct {
	mu        sync.Mutex
	demand    relay.LayerSet
	keyframes []uint8
	resends   []uint16
}

func (s *source) Demand(l relay.LayerSet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.demand = l
}

func (s *source) Keyframe(spatial uint8) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keyframes = append(s.keyframes, spatial)
}

func (s *source) Resend(_ uint8, seqs []uint16) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.resends = append(s.resends, seqs...)
}

// sink is a relay.Sink that records everything it receives.
type sink struct {
	mu      sync.Mutex
	packets []*relay.Packet
	clocks  []relay.Clock
	closed  bool
}

func (s *sink) Push(p *relay.Packet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.Retain()
	s.packets = append(s.packets, p)
}

func (s *sink) Clock(c relay.Clock) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clocks = append(s.clocks, c)
}

func (s *sink) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

func (s *sink) len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.packets)
}

// fill returns a packet whose payload depends on its sequence number.
func fill(seq uint16, size int) *relay.Packet {
	p := relay.NewPacket()
	p.Seq, p.Timestamp, p.SSRC, p.PayloadType = seq, uint32(seq)*3000, 0xabcd, 96
	p.Payload = p.Buffer()[:size]
	for i := range p.Payload {
		p.Payload[i] = byte(seq) + byte(i)
	}
	p.Arrived = relay.Now()
	return p
}

// settle sleeps for d and then waits until all other goroutines are blocked. It must be called from the test's own
// goroutine.
func settle(d time.Duration) {
	synctest.Sleep(d)
}

// offer sends 24 Mbit/s of video from one node to another until stop is closed, and adds the received bytes to got. The
// returned channel is closed when sending has stopped.
func offer(t testing.TB, from, to *node, got *atomic.Int64, stop chan struct{}) chan struct{} {
	id := relay.TrackID("TR_" + from.name)
	var origins, heres []*track.Track
	for i := range 20 {
		id := id + relay.TrackID(rune('a'+i))
		origin, here := track.New(id, relay.Video, ""), track.New(id, relay.Video, "")
		from.mu.Lock()
		from.tracks[id] = origin
		from.mu.Unlock()
		here.Attach(sinkFunc(func(p *relay.Packet) { got.Add(int64(len(p.Payload))) }), relay.AllLayers)
		s := to.Session(from.name)
		if s == nil {
			t.Fatal("no session")
		}
		s.Pull(TrackRef{Room: "r", ID: id}, here)
		origins, heres = append(origins, origin), append(heres, here)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for seq := uint16(0); ; {
			for range 5 {
				seq++
				for _, o := range origins {
					o.Push(fill(seq, 1170))
				}
			}
			select {
			case <-stop:
				for i := range origins {
					origins[i].Close()
					heres[i].Close()
				}
				return
			case <-time.After(40 * ms):
			}
		}
	}()
	return done
}
