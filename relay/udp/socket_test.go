package udp

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/relay"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// open returns a socket that is bound to addr.
func open(t testing.TB, network, addr string) *Socket {
	t.Helper()
	conn, err := net.ListenPacket(network, addr)
	if err != nil {
		t.Skip(err)
	}
	s := New(conn, relay.Now)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// oneByOne hides the concrete type of a conn, so that a Socket does not use batching.
type oneByOne struct{ net.PacketConn }

func openSingle(t testing.TB, network, addr string) *Socket {
	s := open(t, network, addr)
	return New(oneByOne{s.conn}, relay.Now)
}

// at returns an address that combines ip with the port of s.
func at(s *Socket, ip string) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr(ip), s.LocalAddr().(*net.UDPAddr).AddrPort().Port())
}

// collector returns the datagrams of a socket one by one.
type collector struct {
	t       testing.TB
	s       *Socket
	in      []Datagram
	pending []Datagram
}

func collect(t testing.TB, s *Socket, room int) *collector {
	return &collector{t: t, s: s, in: make([]Datagram, room)}
}

func (c *collector) next() Datagram {
	c.t.Helper()
	if len(c.pending) == 0 {
		_ = c.s.SetReadDeadline(time.Now().Add(2 * time.Minute))
		n, err := c.s.Read(c.in)
		if err != nil {
			c.t.Fatal(err)
		}
		c.pending = c.in[:n]
	}
	d := c.pending[0]
	c.pending = c.pending[1:]
	return d
}

var networks = []struct {
	name, network, bind, ip string
	open                    func(testing.TB, string, string) *Socket
}{
	{"IPv4", "udp4", "127.0.0.1:0", "127.0.0.1", open},
	{"IPv6", "udp6", "[::1]:0", "::1", open},
	{"IPv4 to a dual-stack socket", "udp", ":0", "127.0.0.1", open},
	{"IPv6 to a dual-stack socket", "udp", ":0", "::1", open},
	{"one by one", "udp4", "127.0.0.1:0", "127.0.0.1", openSingle},
}

// Datagrams of any size, sent individually or several per message, arrive unchanged, in order and with the correct
// addresses.
func TestDatagramsArriveIntact(t *testing.T) {
	for _, c := range networks {
		t.Run(c.name, func(t *testing.T) {
			from, to := c.open(t, c.network, c.bind), c.open(t, c.network, c.bind)
			rng := rand.New(rand.NewPCG(1, 2))
			r := collect(t, to, 7)
			last := relay.Now()
			for range 100 {
				var want [][]byte
				var ms []Message
				for range 1 + rng.IntN(8) {
					size, n := 1+rng.IntN(1300), 1+rng.IntN(5)
					b := make([]byte, size*n-rng.IntN(size))
					for i := range b {
						b[i] = byte(rng.Uint32())
					}
					ms = append(ms, Message{B: b, Size: size, To: at(to, c.ip)})
					for ; len(b) > 0; b = b[min(size, len(b)):] {
						want = append(want, b[:min(size, len(b))])
					}
				}
				from.Write(ms)
				for i, w := range want {
					d := r.next()
					if !bytes.Equal(d.B, w) {
						t.Fatalf("datagram %d is %d bytes, want %d", i, len(d.B), len(w))
					}
					if d.From != at(from, c.ip) || d.To != at(to, c.ip).Addr() {
						t.Fatalf("datagram from %v to %v, want %v to %v", d.From, d.To, at(from, c.ip), at(to, c.ip).Addr())
					}
					if d.At < last || d.At > relay.Now() {
						t.Fatalf("came at %d, which is not between %d and now", d.At, last)
					}
					last = d.At
				}
			}
			if got := from.Unsent(); len(got) > 0 {
				t.Error("unsent", got)
			}
		})
	}
}

// Datagrams that the kernel rejects are counted, and later ones are still sent.
func TestOneBadDestination(t *testing.T) {
	for _, c := range networks[:1] {
		from, to := c.open(t, c.network, c.bind), c.open(t, c.network, c.bind)
		good := at(to, c.ip)
		from.Write([]Message{
			{B: []byte("a"), To: good},
			{B: make([]byte, 65536), To: good},
			{B: []byte("b"), To: good},
			{B: make([]byte, 300), Size: 100, To: netip.MustParseAddrPort("[2001:db8::1]:9")},
			{B: []byte("xyz"), Size: 1}, // no destination address
			{B: nil, To: good},
			{B: []byte("c"), To: good},
		})
		r := collect(t, to, 1)
		for _, want := range []string{"a", "b", "c"} {
			if got := r.next(); string(got.B) != want {
				t.Fatalf("got %.9q of %d bytes, want %q", got.B, len(got.B), want)
			}
		}
		if got, want := fmt.Sprint(from.Unsent()), "map[address:6 too_large:1]"; got != want {
			t.Errorf("unsent %s, want %s", got, want)
		}
	}
}

// A message that exceeds MaxSegments or MaxTrain is sent in parts.
func TestLongMessage(t *testing.T) {
	from, to := open(t, "udp4", "127.0.0.1:0"), open(t, "udp4", "127.0.0.1:0")
	r := collect(t, to, 100)
	for _, c := range []struct{ size, n int }{{10, 3 * MaxSegments}, {1200, 60}, {MaxTrain, 2}} {
		from.Write([]Message{{B: make([]byte, c.size*c.n), Size: c.size, To: at(to, "127.0.0.1")}})
		for i := range c.n {
			if got := r.next(); len(got.B) != c.size {
				t.Fatalf("datagram %d is %d bytes, want %d", i, len(got.B), c.size)
			}
		}
	}
	if got := from.Unsent(); len(got) > 0 {
		t.Error("unsent", got)
	}
}

func TestReadDeadlineAndClose(t *testing.T) {
	for _, c := range networks {
		s := c.open(t, c.network, c.bind)
		_ = s.SetReadDeadline(time.Unix(1, 0))
		if _, err := s.Read(make([]Datagram, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error(c.name, "at the deadline:", err)
		}
		_ = s.SetReadDeadline(time.Time{})
		done := make(chan error)
		go func() {
			_, err := s.Read(make([]Datagram, 1))
			done <- err
		}()
		_ = s.Close()
		if err := <-done; !errors.Is(err, net.ErrClosed) {
			t.Error(c.name, "when closed:", err)
		}
		s.Write([]Message{{B: []byte("xy"), Size: 1, To: at(s, c.ip)}})
		if got := fmt.Sprint(s.Unsent()); got != "map[closed:2]" {
			t.Error(c.name, "unsent when closed:", got)
		}
	}
}
