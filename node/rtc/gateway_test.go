package rtc

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/sim"
)

const gatewayIP = "10.0.0.3"

// tcpTestEnv is a testEnv whose clients reach the engine only over TCP. pion clients would need a real network for
// ICE-TCP, so they send UDP to a gateway that relays it over TCP.
type tcpTestEnv struct {
	*testEnv
	net      *sim.Network
	client   *sim.Host
	gate     *gateway
	listener *hookedListener
}

func newTCPTestEnv(t *testing.T) *tcpTestEnv {
	t.Helper()
	return newTCPTestEnvAt(t, serverIP)
}

// newTCPTestEnvAt advertises hosts as the node's addresses.
func newTCPTestEnvAt(t *testing.T, hosts ...string) *tcpTestEnv {
	t.Helper()
	w := &tcpTestEnv{testEnv: &testEnv{t: t}, net: sim.New(1)}
	w.net.Default(sim.Path{Delay: 5 * time.Millisecond})
	node := w.net.Host("node", "", serverIP)
	w.client = w.net.Host("client", "", clientIP)
	udp, err := node.ListenPacket("udp4", serverIP+":7882")
	w.check(err)
	tcp, err := node.Listen("tcp4", serverIP+":7881")
	w.check(err)
	w.listener = &hookedListener{Listener: tcp}
	start := time.Now()
	w.now = func() int64 { return int64(time.Since(start)) + 1e9 }
	w.engine, err = NewEngine(Config{UDP: udp, TCP: w.listener, HostIPs: addresses(hosts...), Log: testLog(), Now: w.now})
	w.check(err)
	host := w.net.Host("gateway", "", gatewayIP)
	g := &gateway{host: host, conns: make(map[string]net.Conn)}
	g.udp, err = host.ListenPacket("udp4", gatewayIP+":7881")
	w.check(err)
	w.gate = g
	g.loops.Go(g.run)
	return w
}

func (w *tcpTestEnv) close() {
	w.check(w.engine.Close())
	_ = w.gate.udp.Close()
	w.gate.cut()
	w.gate.loops.Wait()
	w.net.Close()
}

func (w *tcpTestEnv) onTCP(s *webrtc.SettingEngine, _ *webrtc.MediaEngine) {
	s.SetNet(w.client.Pion())
	s.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	s.SetICETimeouts(5*time.Second, 25*time.Second, 2*time.Second)
}

// downlink returns a subscribing client whose candidates point to the gateway instead of the node.
func (w *tcpTestEnv) downlink() *downlinkPair {
	d := w.testEnv.downlink(w.onTCP)
	d.onOffer = func(text string, id uint32) { d.reply(throughGateway(text), id) }
	return d
}

func throughGateway(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		switch {
		case !strings.HasPrefix(line, "a=candidate:"):
			out.WriteString(line)
		case f[2] == "tcp":
			f[2], f[4] = "udp", gatewayIP
			out.WriteString(strings.Join(f[:8], " ") + "\r\n")
		}
	}
	return out.String()
}

// hookedListener calls ended when one of its connections closes, before the reader sees the error.
type hookedListener struct {
	net.Listener
	ended atomic.Pointer[func()]
}

func (d *hookedListener) Accept() (net.Conn, error) {
	c, err := d.Listener.Accept()
	return hookedConn{c, d}, err
}

type hookedConn struct {
	net.Conn
	listener *hookedListener
}

func (c hookedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if f := c.listener.ended.Load(); f != nil && err != nil {
		(*f)()
	}
	return n, err
}

// gateway relays datagrams to the node over TCP (RFC 4571), with one connection per client address. After a connection
// closes, it redials on the client's next connectivity check.
type gateway struct {
	blocked atomic.Bool // drop all packets from the client
	host    *sim.Host
	udp     net.PacketConn
	loops   sync.WaitGroup

	mu    sync.Mutex // guards all below
	conns map[string]net.Conn
	dials int
}

func (g *gateway) run() {
	b := make([]byte, 2+1600)
	for {
		n, from, err := g.udp.ReadFrom(b[2:])
		if err != nil {
			return
		}
		if g.blocked.Load() {
			continue
		}
		binary.BigEndian.PutUint16(b, uint16(n))
		if c := g.conn(from, b[2] < 4); c != nil {
			_, _ = c.Write(b[:2+n])
		}
	}
}

func (g *gateway) conn(from net.Addr, check bool) net.Conn {
	g.mu.Lock()
	c := g.conns[from.String()]
	g.mu.Unlock()
	if c != nil || !check {
		return c
	}
	c, err := g.host.Pion().Dial("tcp4", serverIP+":7881")
	if err != nil {
		return nil
	}
	g.mu.Lock()
	g.conns[from.String()] = c
	g.dials++
	g.mu.Unlock()
	g.loops.Go(func() {
		defer g.lose(from)
		b := make([]byte, 2+1600)
		for {
			if _, err := io.ReadFull(c, b[:2]); err != nil {
				return
			}
			n := int(binary.BigEndian.Uint16(b))
			if _, err := io.ReadFull(c, b[2:2+n]); err != nil {
				return
			}
			_, _ = g.udp.WriteTo(b[2:2+n], from)
		}
	})
	return c
}

func (g *gateway) lose(from net.Addr) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if c := g.conns[from.String()]; c != nil {
		_ = c.Close()
		delete(g.conns, from.String())
	}
}

// cut closes all connections.
func (g *gateway) cut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.conns {
		_ = c.Close()
	}
}

// write sends a datagram to the node on every connection.
func (g *gateway) write(b []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.conns {
		_, _ = c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...))
	}
}

func (g *gateway) dialled() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.dials
}

func addresses(all ...string) (out []net.IP) {
	for _, s := range all {
		out = append(out, net.ParseIP(s))
	}
	return out
}
