//go:build amd64 || arm64

package udp

import (
	"fmt"
	"net"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"

	"maille/relay"
)

// A socket bound to the wildcard address replies from the address that the request was sent to.
func TestRepliesFromDestinationAddress(t *testing.T) {
	for _, c := range []struct{ network, bind, other string }{
		{"udp4", ":0", "127.0.0.2"}, {"udp", ":0", "127.0.0.2"}, {"udp", ":0", "::1"},
	} {
		host, client := open(t, c.network, c.bind), open(t, c.network, c.bind)
		asked := at(host, c.other)
		client.Write([]Message{{B: []byte("?"), To: asked}})
		d := collect(t, host, 1).next()
		if d.To != asked.Addr() {
			t.Errorf("%s: sent to %v, but Datagram.To is %v", c.network, asked.Addr(), d.To)
		}
		host.Write([]Message{{B: []byte("12"), Size: 1, To: d.From, From: d.To}, {B: []byte("3"), To: d.From, From: d.To}})
		r := collect(t, client, 4)
		for range 3 {
			if d := r.next(); d.From != asked {
				t.Errorf("%s: answer from %v, want %v", c.network, d.From, asked)
			}
		}
	}
}

// A message with an invalid source address does not affect others.
func TestBadSource(t *testing.T) {
	from, to := open(t, "udp4", ":0"), open(t, "udp4", "127.0.0.1:0")
	good := at(to, "127.0.0.1")
	from.Write([]Message{
		{B: []byte("a"), To: good, From: netip.MustParseAddr("::1")},
		{B: []byte("b"), To: good, From: netip.MustParseAddr("192.0.2.77")}, // not assigned to any host
		{B: []byte("c"), To: good},
	})
	if d := collect(t, to, 1).next(); string(d.B) != "c" {
		t.Errorf("got %q", d.B)
	}
	total := uint64(0) // the reason varies between kernels
	for _, n := range from.Unsent() {
		total += n
	}
	if total != 2 {
		t.Error("unsent", from.Unsent())
	}
}

// With checksums disabled, a socket rejects segmentation offload, as some devices do.
func TestGSOFallback(t *testing.T) {
	from, to := open(t, "udp4", "127.0.0.1:0"), open(t, "udp4", "127.0.0.1:0")
	_ = from.batch.raw.Control(func(fd uintptr) {
		if err := unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_NO_CHECK, 1); err != nil {
			t.Skip(err)
		}
	})
	dst := at(to, "127.0.0.1")
	r := collect(t, to, 4)
	train := Message{B: []byte("0123456789"), Size: 3, To: dst, From: netip.MustParseAddr("127.0.0.1")}
	for i := range gsoRetryMessages + 2 {
		from.Write([]Message{{B: []byte("a"), To: dst}, train, {B: []byte("b"), To: dst}})
		for _, want := range []string{"a", "012", "345", "678", "9", "b"} {
			if d := r.next(); string(d.B) != want {
				t.Fatalf("got %q, want %q", d.B, want)
			}
		}
		want := "map[not_together:1]"
		if i > gsoRetryMessages {
			want = "map[not_together:2]" // offload was retried
		}
		if got := fmt.Sprint(from.Unsent()); got != want {
			t.Fatalf("unsent after %d: %s, want %s", i, got, want)
		}
	}
}

// An ICMP error does not make Read fail.
func TestReadIgnoresICMPErrors(t *testing.T) {
	gone := open(t, "udp4", "127.0.0.1:0")
	peer := at(gone, "127.0.0.1")
	_ = gone.Close()
	conn, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(peer))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte("?")); err != nil {
		t.Fatal(err)
	}
	back, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(peer))
	if err != nil {
		t.Skip(err)
	}
	defer back.Close()
	if _, err := back.WriteTo([]byte("!"), conn.LocalAddr()); err != nil {
		t.Fatal(err)
	}
	if d := collect(t, New(conn, relay.Now), 1).next(); string(d.B) != "!" {
		t.Errorf("got %q", d.B)
	}
}

func TestNoAllocation(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	from, to := open(t, "udp", ":0"), open(t, "udp", ":0")
	dst, train, r := at(to, "127.0.0.1"), make([]byte, 3000), collect(t, to, 8)
	if n := testing.AllocsPerRun(100, func() {
		from.Write([]Message{{B: train, Size: 1000, To: dst, From: dst.Addr()}, {B: train[:9], To: dst}})
		for range 4 {
			r.next()
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
