package quicio

import (
	"crypto/tls"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"maille/bench/sim"
	"maille/mesh/identity"
	"maille/relay"
	"maille/relay/udp"
)

const (
	ms       = time.Millisecond
	oneWay   = 50 * ms
	fullSize = 1200
)

// pair is one connection. The server sends, because only a server changes paths without being asked.
type pair struct {
	*sim.Network
	clientHost     *sim.Host
	client, server *Conn
	serverSocket   *Socket
	paused         atomic.Int64 // the client reads nothing before this time
	got            chan Datagram
	clientConn     *rebindingConn
}

// rebindingConn changes its port without QUIC knowing, like a NAT.
type rebindingConn struct {
	net.PacketConn
	p       *pair
	current atomic.Pointer[net.PacketConn]
}

func (c *rebindingConn) rebind(to net.PacketConn) {
	_ = to.(interface{ SetReadBuffer(int) error }).SetReadBuffer(udp.BufferSize)
	if old := c.current.Swap(&to); old != nil {
		_ = (*old).Close()
	}
}

func (c *rebindingConn) WriteTo(b []byte, to net.Addr) (int, error) {
	return (*c.current.Load()).WriteTo(b, to)
}

func (c *rebindingConn) ReadFrom(b []byte) (int, net.Addr, error) {
	conn := c.current.Load()
	n, from, err := (*conn).ReadFrom(b)
	if conn != c.current.Load() {
		return c.ReadFrom(b)
	}
	time.Sleep(time.Duration(c.p.paused.Load() - relay.Now()))
	return n, from, err
}

func (c *rebindingConn) SetReadDeadline(t time.Time) error {
	return (*c.current.Load()).SetReadDeadline(t)
}

func (c *rebindingConn) Arrived() time.Time {
	return (*c.current.Load()).(interface{ Arrived() time.Time }).Arrived()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func tlsConfigs() (client, server *tls.Config) {
	ca := must(identity.NewCA("test", 0))
	a, b := must(ca.Issue("a", "west", nil, 0)), must(ca.Issue("b", "east", nil, 0))
	return a.ClientTLS("b", "test"), b.ServerTLS("test")
}

func newPair(t *testing.T, change ...func(server *Socket)) *pair {
	p := &pair{Network: sim.New(1), got: make(chan Datagram, 1<<16)}
	p.clientHost = p.Host("client", "west", "10.0.0.1")
	p.clientConn = &rebindingConn{PacketConn: must(p.clientHost.ListenPacket("udp", "10.0.0.1:1")), p: p}
	p.clientConn.rebind(p.clientConn.PacketConn)
	serverConn := must(p.Host("server", "east", "10.0.0.2").ListenPacket("udp", "10.0.0.2:1"))
	p.Path("west", "east", sim.Path{Delay: oneWay})
	client, server := NewSocket(p.clientConn), NewSocket(serverConn)
	for _, f := range change {
		f(server)
	}
	config := func(s *Socket) *quic.Config {
		return &quic.Config{
			EnableDatagrams: true, InitialPacketSize: MinPacketSize, DisablePathMTUDiscovery: true, Tracer: s.Trace,
		}
	}
	clientTLS, serverTLS := tlsConfigs()
	listener := must(server.Transport.Listen(serverTLS, config(server)))
	p.client = Attach(must(client.Transport.Dial(t.Context(), serverConn.LocalAddr(), clientTLS, config(client))))
	p.server, p.serverSocket = Attach(must(listener.Accept(t.Context()))), server
	p.server.OpenWindow(fullSize)
	p.client.SetQueueLimit(cap(p.got))
	go func() {
		for batch, err := p.client.Receive(nil); err == nil; batch, err = p.client.Receive(batch) {
			for _, d := range batch {
				p.got <- d
			}
		}
	}()
	t.Cleanup(func() {
		_, _ = client.Close(), server.Close()
		p.Close()
	})
	time.Sleep(time.Second)
	return p
}

// send sends n datagrams in one burst, and returns how long QUIC took to accept them.
func (p *pair) send(t *testing.T, n int) time.Duration {
	start := time.Now()
	for range n {
		if err := p.server.QUIC().SendDatagram(make([]byte, p.server.DatagramSize())); err != nil {
			t.Fatal(err)
		}
	}
	return time.Since(start)
}

// wantOpenWindow sends 24 Mbit/s at 10% loss, for which NewReno would need minutes.
func (p *pair) wantOpenWindow(t *testing.T) {
	t.Helper()
	p.Path("west", "east", sim.Path{Delay: oneWay, Loss: .1})
	before := len(p.got)
	for range 10 {
		if took := p.send(t, 250); took > 2*ms {
			t.Fatalf("a burst waited for %v; the override failed with: %v", took, p.serverSocket.Err())
		}
		time.Sleep(100 * ms)
	}
	if got := len(p.got) - before; got < 2150 || !p.server.WindowOpen() || p.server.DatagramSize() != fullSize {
		t.Errorf("%d of 2500 datagrams of %d bytes arrived", got, p.server.DatagramSize())
	}
}

// If this fails after an upgrade of quic-go, adapt internals.go.
func TestLossDoesNotCloseTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { newPair(t).wantOpenWindow(t) })
}

func TestWindowIsOpenAfterPathMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		const address = "10.0.0.1:2"
		nat := must(p.clientHost.ListenPacket("udp", address))
		p.clientConn.rebind(nat)
		for range 10 {
			_ = p.client.QUIC().SendDatagram([]byte{1})
			time.Sleep(100 * ms)
		}
		if got := p.server.QUIC().RemoteAddr().String(); got != address {
			t.Fatalf("the connection has not migrated from %s", got)
		}
		p.wantOpenWindow(t)
	})
}

// Small datagrams, which quic-go would combine, keep to the size too.
func TestPacketsFollowTheDatagramSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.Path("west", "east", sim.Path{Delay: oneWay, MTU: 1000 + packetOverhead + 28})
		p.server.OpenWindow(1000)
		_ = p.server.QUIC().SendDatagram([]byte{1})
		synctest.Wait()
		p.send(t, 100)
		for range 100 {
			_ = p.server.QUIC().SendDatagram(make([]byte, 550))
		}
		time.Sleep(time.Second)
		if len(p.got) != 201 {
			t.Errorf("%d of 201 datagrams arrived", len(p.got))
		}
	})
}

// The backlog exceeds both of quic-go's queues, and spans a change of the connection ID.
func TestPauseLosesNeitherDatagramsNorArrivalTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const bursts, burst = 100, 40
		p := newPair(t)
		for round := range 4 {
			start := relay.Now()
			p.paused.Store(start + int64(time.Second))
			for range bursts {
				p.send(t, burst)
				time.Sleep(ms)
			}
			stamp := p.server.LastSent()
			time.Sleep(2 * time.Second)
			if len(p.got) != bursts*burst {
				t.Fatalf("round %d: %d of %d datagrams arrived", round, len(p.got), bursts*burst)
			}
			for i := range bursts * burst {
				if got, want := time.Duration((<-p.got).At-start), oneWay+time.Duration(i/burst)*ms; got != want {
					t.Fatalf("round %d: datagram %d arrived after %v, want %v", round, i, got, want)
				}
			}
			// The entry may have been replaced, but must not be wrong.
			if at, ok := p.client.ArrivalOf(stamp.Packet); ok && time.Duration(at-stamp.At) != oneWay {
				t.Errorf("transit time %v", time.Duration(at-stamp.At))
			}
		}
	})
}

func TestReceiveQueueIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.server.SetQueueLimit(5)
		for range 20 {
			_ = p.client.QUIC().SendDatagram([]byte{1})
		}
		time.Sleep(time.Second)
		if got := must(p.server.Receive(nil)); len(got) != 5 {
			t.Errorf("%d datagrams were queued", len(got))
		}
	})
}

// Packets that never reach their connection, such as replays with a retired ID, cannot hold the reader for long.
func TestStuckConnectionHoldsTheReaderForHalfOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, timer := &inbox{room: make(chan struct{}, 1)}, time.NewTimer(time.Hour)
		defer timer.Stop()
		start := time.Now()
		for range 10_000 {
			for range 100 {
				in.add(1, 0, timer)
			}
			time.Sleep(ms)
		}
		if paused := time.Since(start) - 10*time.Second; paused > 10500*ms || in.pending.Len() > pauseBacklog {
			t.Errorf("paused for %v during 10 s of work, %d entries", paused, in.pending.Len())
		}
	})
}

func TestAnotherVersionOfQUICStillWorks(t *testing.T) {
	type (
		renamed  struct{ cwnd int64 }
		retyped  struct{ congestionWindow uint32 }
		handler  struct{ congestion any }
		quicConn struct {
			sentPacketHandler      any
			mtuDiscoverer          *struct{ min int64 }
			maxPayloadSizeEstimate atomic.Uint32
		}
	)
	for want, conn := range map[string]any{
		"no field sentPacketHandler":       &renamed{},
		"no field congestion":              &quicConn{mtuDiscoverer: nil, maxPayloadSizeEstimate: atomic.Uint32{}},
		"congestion holds a struct":        &quicConn{sentPacketHandler: &handler{renamed{cwnd: 1}}},
		"no field congestionWindow":        &quicConn{sentPacketHandler: &handler{&renamed{}}},
		"congestionWindow has type uint32": &quicConn{sentPacketHandler: &handler{&retyped{congestionWindow: 1}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, func(s *Socket) { s.inspect = func(*quic.Conn) any { return conn } })
			p.send(t, 100)
			time.Sleep(time.Second)
			err := p.serverSocket.Err()
			if err == nil || !strings.Contains(err.Error(), want) || p.server.WindowOpen() || len(p.got) != 100 {
				t.Errorf("error %v, want %q; %d of 100 datagrams arrived", err, want, len(p.got))
			}
		})
	}
}
