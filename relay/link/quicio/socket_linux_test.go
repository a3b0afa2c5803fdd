package quicio

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
	"time"
)

func listenLoopback(t *testing.T, network, addr string) *net.UDPConn {
	t.Helper()
	conn, err := net.ListenPacket(network, addr)
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn.(*net.UDPConn)
}

func open(t *testing.T, conn net.PacketConn) packetConn {
	s := NewSocket(conn)
	t.Cleanup(s.closeWriters)
	return packetConn{conn, s}
}

// Packets of any size are read one by one, complete and in order.
func TestSocketKeepsPackets(t *testing.T) {
	for _, network := range []struct{ name, addr string }{{"udp4", "127.0.0.1:0"}, {"udp", ":0"}} {
		from, to := listenLoopback(t, network.name, network.addr), listenLoopback(t, network.name, network.addr)
		port := to.LocalAddr().(*net.UDPAddr).Port
		out, in := open(t, from), open(t, to)
		rng := rand.New(rand.NewPCG(1, 2))
		dst := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}
		r := reader{t, in}
		for range 200 {
			var want [][]byte
			for range 1 + rng.IntN(6) {
				b := make([]byte, 1+rng.IntN(1300))
				for i := range b {
					b[i] = byte(rng.Uint32())
				}
				b[0] |= 0x40 // the fixed bit of a QUIC packet
				want = append(want, b)
				if _, err := out.WriteTo(b, dst); err != nil {
					t.Fatal(err)
				}
			}
			for i, w := range want {
				if got := r.next(); !bytes.Equal(got, w) {
					t.Fatalf("%s: packet %d is %d bytes, want %d", network.name, i, len(got), len(w))
				}
			}
		}
	}
}

type reader struct {
	t *testing.T
	s packetConn
}

func (r reader) next() []byte {
	r.t.Helper()
	b := make([]byte, 1452)
	_ = r.s.SetReadDeadline(time.Now().Add(2 * time.Minute))
	n, _, err := r.s.ReadFrom(b)
	if err != nil {
		r.t.Fatal(err)
	}
	return b[:n]
}

// A node with several addresses replies from the address that the peer sent to.
func TestSocketRepliesFromDestinationAddress(t *testing.T) {
	for _, c := range []struct{ network, asked string }{{"udp4", "127.0.0.2"}, {"udp", "127.0.0.2"}, {"udp", "::1"}} {
		host, peer := listenLoopback(t, c.network, ":0"), listenLoopback(t, c.network, ":0")
		s := open(t, host)
		asked := &net.UDPAddr{IP: net.ParseIP(c.asked), Port: host.LocalAddr().(*net.UDPAddr).Port}
		if _, err := peer.WriteTo([]byte("?"), asked); err != nil {
			continue // this machine has no IPv6
		}
		_, from, err := s.ReadFrom(make([]byte, 10))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.WriteTo([]byte("!"), from); err != nil {
			t.Fatal(err)
		}
		if _, from, err := peer.ReadFromUDPAddrPort(make([]byte, 10)); err != nil || from.Addr().Unmap().String() != c.asked {
			t.Errorf("%s: asked at %s, answered from %v, %v", c.network, c.asked, from, err)
		}
	}
}

// Packets that the kernel rejects are counted by reason. WriteTo does not return an error, because QUIC might attribute
// it to a different peer.
func TestUnsentIsCounted(t *testing.T) {
	from, to := listenLoopback(t, "udp4", "127.0.0.1:0"), listenLoopback(t, "udp4", "127.0.0.1:0")
	out := open(t, from)
	write := func(size int, ip net.IP) {
		if _, err := out.WriteTo(make([]byte, size), &net.UDPAddr{IP: ip, Port: to.LocalAddr().(*net.UDPAddr).Port}); err != nil {
			t.Error(err)
		}
	}
	write(100, net.ParseIP("2001:db8::1")) // from an IPv4 socket
	write(65536, net.IPv4(127, 0, 0, 1))
	write(100, net.IPv4(127, 0, 0, 1))
	if got := (reader{t, open(t, to)}).next(); len(got) != 100 {
		t.Errorf("the valid packet arrived with %d bytes", len(got))
	}
	if got, want := fmt.Sprint(out.s.Unsent()), "map[address:1 too_large:1]"; got != want {
		t.Errorf("unsent %s, want %s", got, want)
	}
}
