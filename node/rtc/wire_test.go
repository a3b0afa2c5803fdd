package rtc

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/pion/rtp"

	"maille/node/rtc/rtpio"
	"maille/node/rtc/srtp"
)

// wire is a fake media socket for a client without a PeerConnection. It decrypts and records the packets sent to it.
type wire struct {
	net.PacketConn
	closed chan struct{}

	mu      sync.Mutex // guards all below
	opener  *srtp.Opener
	streams map[uint32]*srtp.Incoming
	packets []rtp.Packet
	failed  error
}

// testKeys returns all-zero SRTP keys for both ends.
func testKeys(t testing.TB) (p srtp.Profile, material []byte, node srtp.Keys) {
	t.Helper()
	p = srtp.AEADAES128GCM
	material = make([]byte, p.KeyMaterial())
	_, node, err := p.Split(material)
	if err != nil {
		t.Fatal(err)
	}
	return p, material, node
}

func connect(t testing.TB, p *Peer, conn net.PacketConn, to netip.AddrPort) *rtpio.Server {
	t.Helper()
	profile, material, _ := testKeys(t)
	server := rtpio.NewServer(rtpio.Config{UDP: conn, Now: p.engine.now, Shards: 1})
	p.media = server.NewClient(fromClient{p}, nil, maxStreams)
	if err := p.media.SetKeys(profile, material, true); err != nil {
		t.Fatal(err)
	}
	p.media.SetRoute(rtpio.Route{To: to})
	t.Cleanup(func() {
		p.media.Close()
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	})
	return server
}

func newWire(t testing.TB, p *Peer) *wire {
	t.Helper()
	w := &wire{closed: make(chan struct{}), streams: make(map[uint32]*srtp.Incoming)}
	profile, _, node := testKeys(t)
	var err error
	if w.opener, err = srtp.NewOpener(profile, node); err != nil {
		t.Fatal(err)
	}
	connect(t, p, w, netip.MustParseAddrPort("10.0.0.9:9"))
	return w
}

// toNowhere connects a peer, over a real UDP socket, to a socket that is never read.
func toNowhere(t testing.TB, p *Peer) *rtpio.Server {
	t.Helper()
	var conns [2]*net.UDPConn
	for i := range conns {
		var err error
		if conns[i], err = net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { _ = conns[1].Close() })
	return connect(t, p, conns[0], conns[1].LocalAddr().(*net.UDPAddr).AddrPort())
}

func (w *wire) ReadFrom([]byte) (int, net.Addr, error) { <-w.closed; return 0, nil, net.ErrClosed }
func (w *wire) Close() error                           { close(w.closed); return nil }
func (w *wire) LocalAddr() net.Addr                    { return &net.UDPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 1} }

func (w *wire) WriteTo(b []byte, _ net.Addr) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var h rtp.Header
	n, err := h.Unmarshal(b)
	if err != nil {
		w.failed = err
		return 0, err
	}
	if w.streams[h.SSRC] == nil {
		w.streams[h.SSRC] = new(srtp.Incoming)
	}
	plain, err := w.opener.RTP(nil, b, n, w.streams[h.SSRC])
	if err != nil {
		w.failed = err
		return 0, err
	}
	var p rtp.Packet
	if w.failed = p.Unmarshal(slices.Clone(plain)); w.failed == nil {
		w.packets = append(w.packets, p)
	}
	return len(b), w.failed
}

// got returns the packets sent to the client. It must be called inside a synctest bubble.
func (w *wire) got() []rtp.Packet {
	synctest.Wait() // wait for pending sends
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failed != nil {
		panic(w.failed)
	}
	return slices.Clone(w.packets)
}
