package turn

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/logging"
	"github.com/pion/turn/v5"
	"go.uber.org/goleak"

	"maille/bench/sim"
	media "maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/udp"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is a TURN server on a simulated network. Its media server echoes every datagram with the first byte replaced
// by '!'.
type fixture struct {
	t      *testing.T
	net    *sim.Network
	node   *sim.Host
	server *Server
	media  *media.Server
	hosts  int    // number of client hosts created
	panics uint64 // number of panics that the test injects

	mu      sync.Mutex // guards the fields below
	expired map[string]bool
	sources []netip.AddrPort
}

const (
	nodeIP    = "10.0.0.1"
	mediaPort = 7882
)

var mediaAddr = netip.AddrPortFrom(netip.MustParseAddr(nodeIP), mediaPort)

func withFixture(t *testing.T, f func(w *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		w := &fixture{t: t, net: sim.New(1), expired: make(map[string]bool)}
		w.node = w.net.Host("node", "paris", nodeIP)
		socket := must(w.node.ListenPacket("udp", mediaAddr.String()))(t)
		w.media = media.NewServer(media.Config{UDP: socket, Now: relay.Now, Other: w.answer})
		var err error
		w.server, err = New(Config{
			UDP: must(w.node.ListenPacket("udp", nodeIP+":3478"))(t), TCP: must(w.node.Listen("tcp", nodeIP+":3478"))(t),
			TLS: must(w.node.Listen("tcp", nodeIP+":443"))(t), Certificate: selfSigned(t),
			Password: w.password, Media: w.media, Log: slog.New(slog.DiscardHandler),
			Faults: fault.NewMonitor(slog.New(slog.DiscardHandler)),
			Peers:  func() []netip.AddrPort { return []netip.AddrPort{mediaAddr} },
		})
		if err != nil {
			t.Fatal(err)
		}
		f(w)
		if n := w.server.cfg.Faults.Counts()["session"]; n != w.panics {
			t.Errorf("%d panics, want %d", n, w.panics)
		}
		if err := w.server.Close(); err != nil {
			t.Error(err)
		}
		if n := w.server.quota.total + len(w.server.quota.byParticipant); n != 0 {
			t.Errorf("%+v is not free", w.server.quota.byParticipant)
		}
		_ = w.media.Close()
		w.net.Close()
	})
}

func must[T any](v T, err error) func(t *testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func (w *fixture) password(username string) (string, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if username == "bug" {
		panic("bug")
	}
	if username == "nobody" {
		return "", false
	}
	return "pass", w.expired[username]
}

func (w *fixture) answer(d *udp.Datagram) {
	w.mu.Lock()
	w.sources = append(w.sources, d.From)
	w.mu.Unlock()
	w.media.Send(append([]byte{'!'}, d.B[1:]...), d.From, d.To)
}

// refused returns the non-zero rejection counts by reason.
func (w *fixture) refused() map[string]uint64 {
	synctest.Wait()
	all := w.server.Stats().Refused
	for why, n := range all {
		if n == 0 {
			delete(all, why)
		}
	}
	return all
}

// client creates a simulated client host.
func (w *fixture) client() *sim.Host {
	w.hosts++
	return w.net.Host("client-"+strconv.Itoa(w.hosts), "paris", "10.0.1."+strconv.Itoa(w.hosts))
}

// pionClient is a pion/turn client and its connection.
type pionClient struct {
	*turn.Client
	conn net.PacketConn
}

func (c *pionClient) close() { c.Close(); _ = c.conn.Close() }

// dial connects a client over the given transport.
func (w *fixture) dial(transport, username string) *pionClient {
	w.t.Helper()
	host := w.client()
	at := nodeIP + ":3478"
	var conn net.PacketConn
	switch transport {
	case UDP:
		conn = must(host.ListenPacket("udp", "0.0.0.0:0"))(w.t)
	case TCP:
		conn = turn.NewSTUNConn(must(host.DialContext(context.Background(), "tcp", at))(w.t))
	case TLS:
		at = nodeIP + ":443"
		conn = turn.NewSTUNConn(overTLS(w.t, must(host.DialContext(context.Background(), "tcp", at))(w.t)))
	}
	quiet := logging.NewDefaultLoggerFactory()
	quiet.DefaultLogLevel = logging.LogLevelDisabled
	client := must(turn.NewClient(&turn.ClientConfig{
		STUNServerAddr: at, TURNServerAddr: at, Conn: conn, Username: username, Password: "pass", Realm: realm, LoggerFactory: quiet, Net: host.Pion(),
	}))(w.t)
	if err := client.Listen(); err != nil {
		w.t.Fatal(err)
	}
	return &pionClient{client, conn}
}

// A client reaches the media server over each transport, first without a channel and then with one. The media server
// sees the relayed address as the client's source address.
func TestRelays(t *testing.T) {
	for _, transport := range []string{UDP, TCP, TLS} {
		t.Run(transport, func(t *testing.T) {
			withFixture(t, func(w *fixture) {
				c := w.dial(transport, "ann")
				defer c.close()
				relayed := must(c.Allocate())(t)
				if n := w.server.Stats().Allocations[transport]; n != 1 {
					t.Errorf("%d allocations", n)
				}
				for i := range 20 { // pion's client binds a channel after the first datagram
					sent := bytes.Repeat([]byte{byte(i)}, 100+i)
					if _, err := relayed.WriteTo(sent, net.UDPAddrFromAddrPort(mediaAddr)); err != nil {
						t.Fatal(err)
					}
					b := make([]byte, 1500)
					n, from, err := relayed.ReadFrom(b)
					if sent[0] = '!'; err != nil || !bytes.Equal(b[:n], sent) || from.String() != mediaAddr.String() {
						t.Fatalf("datagram %d: got %q from %v, %v", i, b[:n], from, err)
					}
					time.Sleep(100 * time.Millisecond)
				}
				w.mu.Lock()
				from := slices.Compact(w.sources)
				w.mu.Unlock()
				if len(from) != 1 || from[0].String() != relayed.LocalAddr().String() {
					t.Errorf("the client seems to be at %v, and is told %v", from, relayed.LocalAddr())
				}
				if bound := w.channels(); bound != 1 {
					t.Errorf("%d channels", bound)
				}
				if st := w.server.Stats(); st.In != st.Out || st.In < 20*100 {
					t.Errorf("%d bytes in, %d out", st.In, st.Out)
				}
				_ = relayed.Close()
				time.Sleep(time.Second)
				if got := w.refused(); len(got) > 0 || w.server.Stats().Allocations[transport] != 0 {
					t.Errorf("refused %v; %d allocations are left", got, w.server.Stats().Allocations[transport])
				}
			})
		})
	}
}

// channels returns the number of channels across all clients.
func (w *fixture) channels() (n int) {
	for _, p := range w.server.ports {
		p.mu.RLock()
		defer p.mu.RUnlock()
		for _, c := range p.clients {
			if a := c.relay.Load(); a != nil {
				a.mu.Lock()
				n += len(a.channels)
				a.mu.Unlock()
			}
		}
	}
	return n
}
