package mediaio

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"
	"unsafe"

	"github.com/pion/transport/v5"
	"github.com/pion/transport/v5/stdnet"
	"golang.org/x/sys/unix"
)

const (
	// readBatch is the maximum number of packets that one system call reads from a socket.
	readBatch = 64
	// maxCoalesced is the maximum size of one read with UDP_GRO, in bytes.
	maxCoalesced = 1 << 16
	// cacheOffset staggers the buffers of a Batch, in bytes. A power of two apart, they would share cache sets.
	cacheOffset = 1216
	// receiveBuffer is the socket buffer size in bytes. It holds the packets that arrive while this process is not
	// scheduled.
	receiveBuffer = 8 << 20
	// controlQueue limits the number of packets queued for pion.
	controlQueue = 256
)

// Socket is a UDP socket that no goroutine blocks on. It is not registered with the Go runtime's poller, so an arriving
// packet causes no wake-up, which would cost the sending process CPU time. The collector in package load polls the
// socket and passes everything except media to pion.
type Socket struct {
	transport.UDPConn // nil; pion calls only the methods defined below
	fd                int
	at                *net.UDPAddr
	conn              *Conn // nil unless a Network opened it
	control           chan datagram
	closed            chan struct{}
	once              sync.Once
	writing           sync.RWMutex // held by writers, so that Release cannot close fd during a write
	stopped, released bool         // by Close and by Release; guarded by writing
}

type datagram struct {
	data []byte
	from *net.UDPAddr
}

// OpenSocket opens a socket. If coalesced is true, packets that the server sent in one UDP_SEGMENT call are received
// together.
func OpenSocket(at *net.UDPAddr, coalesced bool) (*Socket, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	s := &Socket{fd: fd, control: make(chan datagram, controlQueue), closed: make(chan struct{})}
	err = s.open(at)
	if err == nil && coalesced {
		err = os.NewSyscallError("UDP_GRO", unix.SetsockoptInt(fd, unix.SOL_UDP, unix.UDP_GRO, 1))
	}
	if err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	return s, nil
}

func (s *Socket) open(at *net.UDPAddr) error {
	// Without root, the kernel's limit (net.core.rmem_max) applies, which is enough for about 100 packets.
	if unix.SetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, receiveBuffer) != nil {
		if err := unix.SetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_RCVBUF, receiveBuffer); err != nil {
			return os.NewSyscallError("SO_RCVBUF", err)
		}
	}
	if err := unix.SetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1); err != nil {
		return os.NewSyscallError("SO_TIMESTAMPNS", err)
	}
	to := &unix.SockaddrInet4{Port: at.Port}
	copy(to.Addr[:], at.IP.To4())
	if err := unix.Bind(s.fd, to); err != nil {
		return os.NewSyscallError("bind", err)
	}
	name, err := unix.Getsockname(s.fd)
	if err != nil {
		return os.NewSyscallError("getsockname", err)
	}
	bound := name.(*unix.SockaddrInet4)
	s.at = &net.UDPAddr{IP: net.IP(bound.Addr[:]), Port: bound.Port}
	return nil
}

func (s *Socket) LocalAddr() net.Addr { return s.at }

func (s *Socket) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case d := <-s.control:
		if s.conn != nil {
			s.conn.received(s, d.data, d.from.AddrPort())
		}
		return copy(b, d.data), d.from, nil
	case <-s.closed:
		return 0, nil, net.ErrClosed
	}
}

func (s *Socket) WriteTo(b []byte, to net.Addr) (int, error) {
	addr, ok := to.(*net.UDPAddr)
	if !ok {
		return 0, transport.ErrNotUDPAddress
	}
	if err := s.send(b, addr.AddrPort()); err != nil {
		return 0, err
	}
	return len(b), nil
}

func (s *Socket) send(b []byte, to netip.AddrPort) error {
	ip := to.Addr().Unmap()
	if !ip.Is4() {
		return transport.ErrNotUDPAddress
	}
	name := unix.RawSockaddrInet4{Family: unix.AF_INET, Addr: ip.As4()}
	binary.BigEndian.PutUint16((*[2]byte)(unsafe.Pointer(&name.Port))[:], to.Port())
	s.writing.RLock()
	defer s.writing.RUnlock()
	if s.stopped {
		return net.ErrClosed
	}
	// The call never blocks. Announcing it to the runtime would make its monitor thread poll every 20 µs.
	_, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(s.fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))),
		uintptr(len(b)), unix.MSG_DONTWAIT, uintptr(unsafe.Pointer(&name)), unix.SizeofSockaddrInet4)
	if errno != 0 {
		return os.NewSyscallError("sendto", errno)
	}
	return nil
}

// SetDeadline ignores its argument and closes the socket, because pion calls it only to interrupt a read.
func (s *Socket) SetDeadline(time.Time) error      { return s.Close() }
func (s *Socket) SetWriteDeadline(time.Time) error { return nil }

// Close stops reading and writing. The descriptor stays open until Release, because Batch.Read may be using it.
func (s *Socket) Close() error {
	s.once.Do(func() { close(s.closed) })
	s.writing.Lock()
	defer s.writing.Unlock()
	s.stopped = true
	return nil
}

func (s *Socket) isClosed() bool {
	s.writing.RLock()
	defer s.writing.RUnlock()
	return s.stopped
}

// Overflows returns how many datagrams the kernel has dropped because the receive buffer was full, or 0 before Linux
// 4.12. It must not be called after Release.
func (s *Socket) Overflows() int {
	var info [unix.SK_MEMINFO_VARS]uint32
	size := uint32(unsafe.Sizeof(info))
	_, _, _ = unix.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(s.fd), unix.SOL_SOCKET, unix.SO_MEMINFO, uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	return int(info[unix.SK_MEMINFO_DROPS])
}

// Release closes the descriptor. It must not be called concurrently with Batch.Read.
func (s *Socket) Release() {
	_ = s.Close()
	s.writing.Lock()
	defer s.writing.Unlock()
	if !s.released {
		s.released = true
		_ = unix.Close(s.fd)
	}
}

// Network opens a Socket for Conn whenever pion listens on UDP, and passes it to Opened.
type Network struct {
	*stdnet.Net
	Conn      *Conn
	Coalesced bool
	Opened    func(*Socket)
}

func (n Network) ListenUDP(_ string, at *net.UDPAddr) (transport.UDPConn, error) {
	s, err := OpenSocket(at, n.Coalesced)
	if err != nil {
		return nil, err
	}
	s.conn = n.Conn
	n.Conn.addSocket(s)
	n.Opened(s)
	return s, nil
}

// Batch holds the buffers for reading several packets with one system call.
type Batch struct {
	headers [readBatch]struct {
		unix.Msghdr
		size uint32
		_    [4]byte
	}
	vectors [readBatch]unix.Iovec
	names   [readBatch]unix.RawSockaddrInet4
	oob     [readBatch][64]byte
	data    [readBatch][maxCoalesced + cacheOffset]byte
	used    int // the headers that the kernel has overwritten
	packets []Packet
}

func NewBatch() *Batch {
	b := &Batch{used: readBatch}
	for i := range b.headers {
		b.vectors[i].Base = &b.data[i][0]
		b.vectors[i].SetLen(maxCoalesced)
		h := &b.headers[i]
		h.Iov, h.Name, h.Control = &b.vectors[i], (*byte)(unsafe.Pointer(&b.names[i])), &b.oob[i][0]
		h.SetIovlen(1)
	}
	return b
}

// Packet is a received packet. It is valid until the next Batch.Read.
type Packet struct {
	Data      []byte
	ArrivedAt int64 // the kernel's receive timestamp, in Unix µs
	datagram  int
}

// Read returns pending packets. If full is true, more may be pending.
func (b *Batch) Read(s *Socket) (_ []Packet, full bool) {
	for i := range b.used {
		b.headers[i].Namelen = unix.SizeofSockaddrInet4
		b.headers[i].SetControllen(len(b.oob[i]))
	}
	// The runtime does not need to know about this system call, because it never blocks.
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, uintptr(s.fd), uintptr(unsafe.Pointer(&b.headers[0])),
		readBatch, unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		n = 0
	}
	b.used, b.packets = int(n), b.packets[:0]
	for i := range b.used {
		arrivedAt, size := b.about(i)
		for data := b.data[i][:b.headers[i].size]; len(data) > 0; {
			n := min(cmp.Or(size, len(data)), len(data))
			b.packets, data = append(b.packets, Packet{data[:n], arrivedAt, i}), data[n:]
		}
	}
	return b.packets, b.used == readBatch
}

// Pass hands a datagram to pion. If pion's queue is full, the datagram is dropped, as with a full socket buffer.
func (b *Batch) Pass(s *Socket, p Packet) {
	select {
	case s.control <- datagram{bytes.Clone(p.Data), b.from(p.datagram)}:
	default:
	}
}

func (b *Batch) from(i int) *net.UDPAddr {
	name := &b.names[i]
	port := (*[2]byte)(unsafe.Pointer(&name.Port))
	return &net.UDPAddr{IP: net.IP(append([]byte(nil), name.Addr[:]...)), Port: int(port[0])<<8 | int(port[1])}
}

// about returns the kernel's receive timestamp for datagram i, in microseconds. If the datagram contains several
// coalesced packets, size is the size of each one; otherwise it is 0.
func (b *Batch) about(i int) (arrivedAt int64, size int) {
	oob := b.oob[i][:b.headers[i].Controllen]
	for len(oob) >= unix.SizeofCmsghdr {
		h := (*unix.Cmsghdr)(unsafe.Pointer(&oob[0]))
		data := unsafe.Pointer(&oob[unix.SizeofCmsghdr])
		switch {
		case h.Level == unix.SOL_SOCKET && h.Type == unix.SO_TIMESTAMPNS:
			arrivedAt = (*unix.Timespec)(data).Nano() / 1e3
		case h.Level == unix.SOL_UDP && h.Type == unix.UDP_GRO:
			size = int(*(*int32)(data))
		}
		oob = oob[min(unix.CmsgSpace(int(h.Len)-unix.SizeofCmsghdr), len(oob)):]
	}
	return arrivedAt, size
}
