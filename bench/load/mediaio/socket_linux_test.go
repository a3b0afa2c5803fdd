package mediaio

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// An overloaded server on the same machine must not make the load generator look overloaded.
func TestOverflowsArePerSocket(t *testing.T) {
	open := func() *Socket {
		s, err := OpenSocket(&net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}, false)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Release)
		return s
	}
	sender, full := open(), open()
	if err := unix.SetsockoptInt(full.fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 1); err != nil {
		t.Fatal(err)
	}
	for sent := 0; full.Overflows() == 0; sent++ {
		if _, err := sender.WriteTo(make([]byte, 1200), full.LocalAddr()); err != nil || sent == 100_000 {
			t.Fatalf("no overflow after %d datagrams: %v", sent, err)
		}
	}
	if n := sender.Overflows(); n != 0 {
		t.Errorf("the sender has %d overflows", n)
	}
}

func TestWatcherFindsSocketsWithDatagrams(t *testing.T) {
	var w Watcher
	defer w.Close()
	w.Poll()
	sockets := make([]*Socket, len(w.events)+2)
	for i := range sockets {
		sockets[i] = must(OpenSocket(&net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}, false))
		t.Cleanup(sockets[i].Release)
		if i > 0 { // before it is watched, as during a handshake
			must(sockets[0].WriteTo([]byte("report"), sockets[i].LocalAddr()))
			_, _ = unix.Poll([]unix.PollFd{{Fd: int32(sockets[i].fd), Events: unix.POLLIN}}, 60_000)
		}
		if err := w.Add(sockets[i]); err != nil {
			t.Fatal(err)
		}
	}
	w.Poll()
	for i, s := range sockets {
		if first, second := w.Take(s), w.Take(s); first != (i > 0) || second {
			t.Errorf("socket %d is pending: %t, then %t", i, first, second)
		}
	}
}
