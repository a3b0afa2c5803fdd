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
