package rtc

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/big"
	"net"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/link"
	"maille/relay/packet"
	"maille/relay/track"
)

// loadedLink connects a loadedNode to a second node, which is part of the load generator.
type loadedLink struct {
	node      *loadedNode
	near, far *link.Session // as seen by the measured node and by the other one
	served    sync.Map      // *track.Track by ID, for both directions
	dialed    atomic.Int32  // connections
}

// linkEnd is the link.Identity and link.Handler of one node. Both nodes use the same self-signed certificate.
type linkEnd struct {
	*loadedLink
	tls  *tls.Config
	peer string
	up   chan *link.Session
}

func (e linkEnd) ServerTLS(alpn ...string) *tls.Config {
	c := e.tls.Clone()
	c.NextProtos = alpn
	return c
}

// ClientTLS is called on the measured node, by the goroutine that then starts those of a new connection. They inherit
// its label, without which package serial would count the goroutines of all lanes as one.
func (e linkEnd) ClientTLS(_ string, alpn ...string) *tls.Config {
	labelGoroutine(fmt.Sprint("connection ", e.dialed.Add(1)))
	return e.ServerTLS(alpn...)
}

// listenForLane labels the goroutines of a lane's own socket in the same way.
func listenForLane() (net.PacketConn, error) {
	c, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err == nil {
		labelGoroutine("socket " + c.LocalAddr().String())
	}
	return c, err
}

func labelGoroutine(name string) {
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("link", name)))
}

func (e linkEnd) PeerName(tls.ConnectionState) (string, error) { return e.peer, nil }
func (e linkEnd) Up(s *link.Session)                           { e.up <- s }
func (linkEnd) Down(*link.Session, error)                      {}
func (linkEnd) Message(*link.Session, string, []byte)          {}

func (e linkEnd) Serve(_ *link.Session, ref link.TrackRef) (*track.Track, error) {
	t, _ := e.served.Load(ref.ID)
	return t.(*track.Track), nil
}

func newLoadedLink(n *loadedNode) *loadedLink {
	b, l := n.b, &loadedLink{node: n}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"node"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		b.Fatal(err)
	}
	cert, _ := x509.ParseCertificate(der)
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, ServerName: "node", RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(cert)
	listen := func(self, peer string) (*link.Endpoint, chan *link.Session) {
		end := linkEnd{l, config, peer, make(chan *link.Session, 64)}
		e, err := link.Listen(link.Config{
			Self: self, Conn: loopbackSocket(b), TLS: end, Handler: end, ListenAnyPort: listenForLane,
		})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = e.Close() })
		return e, end.up
	}
	far, farUp := listen("b", "a")
	onNode(func() {
		near, up := listen("a", "b")
		near.Peer("b", far.Addr().String())
		l.near = <-up
	})
	l.far = <-farUp
	return l
}

// pull relays tracks over a session and returns the copies.
func (l *loadedLink) pull(s *link.Session, tracks []*track.Track) (copies []*track.Track) {
	for _, t := range tracks {
		l.served.Store(t.ID(), t)
		into := l.node.newTrack(t.ID(), t.Kind(), t.Mime())
		s.Pull(link.TrackRef{Room: string(t.ID()), ID: t.ID()}, into)
		copies = append(copies, into)
	}
	return copies
}

// send relays tracks to the other node, which discards the packets.
func (l *loadedLink) send(tracks []*track.Track) {
	for _, t := range l.pull(l.far, tracks) {
		t.Attach(discardSink{}, relay.AllLayers)
	}
}

// receive returns the tracks of a new participant on the other node.
func (l *loadedLink) receive() []*track.Track {
	tracks := l.node.newTracks()
	for _, t := range tracks {
		inspector := codec.NewInspector(t.Mime())
		l.node.addSource(t.Kind(), 1, func(rtp []byte) {
			p := relay.NewPacket()
			if err := packet.Parse(p, copy(p.Buffer(), rtp), packet.ExtMap{}); err != nil {
				l.node.b.Fatal(err)
			}
			p.Arrived = relay.Now()
			inspector.Inspect(p)
			t.Push(p)
		})
	}
	return l.pull(l.near, tracks)
}

type discardSink struct{}

func (discardSink) Push(*relay.Packet) {}
func (discardSink) Clock(relay.Clock)  {}
func (discardSink) Close()             {}
