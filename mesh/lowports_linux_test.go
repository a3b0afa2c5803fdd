package mesh

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// A process whose CAP_NET_BIND_SERVICE is permitted but not effective can still bind ports below 1024.
func TestListenRaisesBindCapability(t *testing.T) {
	runtime.LockOSThread() // never unlocked, so that the thread with modified capabilities exits
	const capability = 1 << unix.CAP_NET_BIND_SERVICE
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil || sets[0].Permitted&capability == 0 {
		t.Skip("this user may not bind ports below 1024")
	}
	sets[0].Effective &^= capability
	if err := unix.Capset(&header, &sets[0]); err != nil {
		t.Fatal(err)
	}
	for port := 1023; port > 0; port-- {
		addr := fmt.Sprintf("127.0.0.1:%d", port)
		l, err := net.Listen("tcp", addr)
		if err == nil {
			l.Close()
			t.Skip("every user may bind port", port)
		}
		if !errors.Is(err, syscall.EACCES) {
			t.Fatal(err)
		}
		l, err = OS.Listen("tcp", addr)
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		c, err := OS.ListenPacket("udp", addr)
		if err != nil && !errors.Is(err, syscall.EADDRINUSE) {
			t.Fatal(err)
		}
		if err == nil {
			defer c.Close()
		}
		if err := unix.Capget(&header, &sets[0]); err != nil || sets[0].Effective&capability != 0 {
			t.Error("the capability is still effective")
		}
		return
	}
	t.Fatal("every port below 1024 is in use")
}
