package mediaio

import (
	"bytes"
	"net"
	"os"
	"sync"
	"time"
	"unsafe"

	"github.com/pion/transport/v5"
	"github.com/pion/transport/v5/stdnet"
	"golang.org/x/sys/unix"
)

const (
	// ReadBatch is the maximum number of packets that one system call reads from a socket.
	ReadBatch = 64
	// maxCoalesced is the maximum size of one read with UDP_GRO, in bytes.
	maxCoalesced = 1 << 16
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
	control           chan datagram
	closed            chan struct{}
	once              sync.Once
	writing           sync.RWMutex // held by writers, so that Release cannot close fd during a write
	released          bool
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
	at := &unix.SockaddrInet4{Port: addr.Port}
	copy(at.Addr[:], addr.IP.To4())
	s.writing.RLock()
	defer s.writing.RUnlock()
	if s.released {
		return 0, net.ErrClosed
	}
	if err := unix.Sendto(s.fd, b, unix.MSG_DONTWAIT, at); err != nil {
		return 0, os.NewSyscallError("sendto", err)
	}
	return len(b), nil
}

// SetDeadline ignores its argument and closes the socket for reading, because pion calls it only to interrupt a read.
func (s *Socket) SetDeadline(time.Time) error      { return s.Close() }
func (s *Socket) SetWriteDeadline(time.Time) error { return nil }

// Close stops reading. The descriptor stays open until Release, because Batch.Read may be using it.
func (s *Socket) Close() error {
	s.once.Do(func() { close(s.closed) })
	return nil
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

// Network opens a Socket whenever pion listens on UDP, and passes it to Opened.
type Network struct {
	*stdnet.Net
	Coalesced bool
	Opened    func(*Socket)
}

func (n Network) ListenUDP(_ string, at *net.UDPAddr) (transport.UDPConn, error) {
	s, err := OpenSocket(at, n.Coalesced)
	if err != nil {
		return nil, err
	}
	n.Opened(s)
	return s, nil
}

// Batch holds the buffers for reading several packets with one system call.
type Batch struct {
	headers [ReadBatch]struct {
		unix.Msghdr
		size uint32
		_    [4]byte
	}
	vectors [ReadBatch]unix.Iovec
	names   [ReadBatch]unix.RawSockaddrInet4
	oob     [ReadBatch][64]byte
	data    [ReadBatch][maxCoalesced]byte
}

func NewBatch() *Batch {
	b := new(Batch)
	for i := range b.headers {
		b.vectors[i].Base = &b.data[i][0]
		b.vectors[i].SetLen(maxCoalesced)
		h := &b.headers[i]
		h.Iov, h.Name, h.Control = &b.vectors[i], (*byte)(unsafe.Pointer(&b.names[i])), &b.oob[i][0]
		h.SetIovlen(1)
	}
	return b
}

// Read reads up to ReadBatch pending packets and returns how many it read.
func (b *Batch) Read(s *Socket) int {
	for i := range b.headers {
		b.headers[i].Namelen = unix.SizeofSockaddrInet4
		b.headers[i].SetControllen(len(b.oob[i]))
	}
	// The runtime does not need to know about this system call, because it never blocks.
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, uintptr(s.fd), uintptr(unsafe.Pointer(&b.headers[0])), ReadBatch, unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}

func (b *Batch) Datagram(i int) []byte { return b.data[i][:b.headers[i].size] }

// Pass hands a datagram to pion. If pion's queue is full, the datagram is dropped, as with a full socket buffer.
func (b *Batch) Pass(s *Socket, i int, data []byte) {
	select {
	case s.control <- datagram{bytes.Clone(data), b.from(i)}:
	default:
	}
}

func (b *Batch) from(i int) *net.UDPAddr {
	name := &b.names[i]
	port := (*[2]byte)(unsafe.Pointer(&name.Port))
	return &net.UDPAddr{IP: net.IP(append([]byte(nil), name.Addr[:]...)), Port: int(port[0])<<8 | int(port[1])}
}

// About returns the kernel's receive timestamp for datagram i, in microseconds. If the datagram contains several
// coalesced packets, size is the size of each one; otherwise it is 0.
func (b *Batch) About(i int) (arrivedAt int64, size int) {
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
