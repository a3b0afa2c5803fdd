//go:build amd64 || arm64

package udp

import (
	"errors"
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"maille/relay"
)

func TestSteeringFallbackIsReported(t *testing.T) {
	for locked, want := range []error{nil, unix.EPERM} {
		c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		raw, _ := c.SyscallConn()
		_ = raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_LOCK_FILTER, locked) })
		if err != nil {
			t.Fatal(err)
		}
		p := NewPort(c, 2, relay.Now)
		if got := p.Fallbacks(); len(got) != 2 || !errors.Is(got[featureSteering], want) {
			t.Errorf("fallbacks %v, want %v for steering", got, want)
		}
		p.Close()
	}
}
