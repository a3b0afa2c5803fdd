//go:build amd64 || arm64

package udp

import (
	"encoding/binary"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// maxMessages limits the number of messages per system call. The package makes raw system calls, which bypass the Go
// scheduler, because notifying the scheduler would take longer than the call itself. The garbage collector has to wait
// for a raw call to return, so each call must be short.
const maxMessages = 64

// batch reads and writes several datagrams at a time.
type batch struct {
	raw      syscall.RawConn
	six      bool // IPv6 socket: IPv4 addresses are written in mapped form
	segments bool // the kernel supports UDP_SEGMENT
	unsent   *unsent

	in      reader
	writers sync.Pool // holds *writer, one per concurrent Write
	noGSO   gsoFallback
}

// header is the kernel's struct mmsghdr.
type header struct {
	unix.Msghdr
	n uint32 // bytes received
}

// newBatch returns nil if c's file descriptor is not available.
func newBatch(c *net.UDPConn, now func() int64, lost *unsent) *batch {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil
	}
	return newRawBatch(raw, now, lost)
}

func newRawBatch(raw syscall.RawConn, now func() int64, lost *unsent) *batch {
	s := &batch{raw: raw, unsent: lost}
	if raw.Control(s.options) != nil {
		return nil
	}
	s.in.init(raw, now)
	s.writers.New = func() any { return newWriter(s) }
	return s
}

// options sets the socket options used for batching and ignores any that the kernel does not support. Without UDP_GRO,
// datagrams are not coalesced, and without timestamps, Datagram.At is the time of the Read.
func (s *batch) options(fd uintptr) {
	if name, err := unix.Getsockname(int(fd)); err == nil {
		_, s.six = name.(*unix.SockaddrInet6)
	}
	for _, forced := range [][2]int{{unix.SO_RCVBUFFORCE, unix.SO_RCVBUF}, {unix.SO_SNDBUFFORCE, unix.SO_SNDBUF}} {
		if unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, forced[0], BufferSize) != nil {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, forced[1], BufferSize) // capped by net.core.rmem_max
		}
	}
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_UDP, unix.UDP_GRO, 1)
	_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1)
	if s.six {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1)
	} else {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_PKTINFO, 1)
	}
	s.segments = checkGSO(fd) == nil
}

// checkGSO checks for UDP_SEGMENT support. A kernel without it would send a segmented message as one large datagram.
func checkGSO(fd uintptr) error {
	_, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_UDP, unix.UDP_SEGMENT)
	return err
}

func (s *batch) read(in []Datagram) (int, error) { return s.in.read(in) }

// sockaddr is a struct sockaddr_in or sockaddr_in6.
type sockaddr [unix.SizeofSockaddrInet6]byte

// put encodes an address for the socket's address family and returns its length. It returns 0 if the socket does not
// support the address.
func (a *sockaddr) put(to netip.AddrPort, six bool) uint32 {
	ip := to.Addr()
	binary.BigEndian.PutUint16(a[2:], to.Port())
	switch {
	case !ip.IsValid():
		return 0
	case six:
		binary.NativeEndian.PutUint16(a[:], unix.AF_INET6)
		*(*[16]byte)(a[8:24]) = ip.As16()
		return unix.SizeofSockaddrInet6
	case ip.Unmap().Is4():
		binary.NativeEndian.PutUint16(a[:], unix.AF_INET)
		*(*[4]byte)(a[4:8]) = ip.As4()
		return unix.SizeofSockaddrInet4
	}
	return 0
}

func (a *sockaddr) get() netip.AddrPort {
	port := binary.BigEndian.Uint16(a[2:])
	if binary.NativeEndian.Uint16(a[:]) == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(a[4:8])), port)
	}
	return netip.AddrPortFrom(netip.AddrFrom16([16]byte(a[8:24])).Unmap(), port)
}

// putControl writes a control message header to b. It returns the slice of size bytes for the message's data, and the
// remainder of b.
func putControl(b []byte, level, kind int32, size int) (data, rest []byte) {
	h := (*unix.Cmsghdr)(unsafe.Pointer(&b[0]))
	h.Level, h.Type = level, kind
	h.SetLen(unix.CmsgLen(size))
	return b[unix.CmsgLen(0):unix.CmsgLen(size)], b[unix.CmsgSpace(size):]
}
