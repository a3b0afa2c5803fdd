package udp

import (
	"context"
	"fmt"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// Share returns c and up to n-1 additional sockets bound to the same address, one for each reader. The kernel
// distributes datagrams by sender, so each sender's datagrams stay in order. Share returns fewer sockets if the system
// does not allow more.
//
// c must have been bound without SO_REUSEPORT, so that binding a port that is already in use fails. Share sets the
// option afterwards, and from then on only processes of the same user can bind the port.
func Share(c *net.UDPConn, n int) []*net.UDPConn {
	all := []*net.UDPConn{c}
	network, err := shareable(c)
	if err != nil {
		return all
	}
	open := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error { return reuse(raw) }}
	for len(all) < n {
		more, err := open.ListenPacket(context.Background(), network, c.LocalAddr().String())
		if err != nil {
			break
		}
		all = append(all, more.(*net.UDPConn))
	}
	return all
}

// shareable allows other sockets to bind to c's address, and returns the network name that they must use.
func shareable(c *net.UDPConn) (network string, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return "", err
	}
	network = "udp4"
	if e := raw.Control(func(fd uintptr) {
		name, e := unix.Getsockname(int(fd))
		if e != nil {
			err = e
			return
		}
		if _, six := name.(*unix.SockaddrInet6); six {
			network = "udp"
			if only, _ := unix.GetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_V6ONLY); only != 0 {
				network = "udp6"
			}
		}
	}); e != nil {
		return "", e
	}
	if err != nil {
		return "", err
	}
	return network, reuse(raw)
}

func reuse(raw syscall.RawConn) (err error) {
	if e := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	}); e != nil {
		return e
	}
	if err != nil {
		return fmt.Errorf("SO_REUSEPORT: %w", err)
	}
	return nil
}
