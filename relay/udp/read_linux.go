//go:build amd64 || arm64

package udp

import (
	"encoding/binary"
	"net/netip"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// readMessages is the maximum number of messages per system call. Each one needs a buffer large enough for a
	// maximum-size coalesced (GRO) message. Larger batches would not be faster.
	readMessages = 32
	// readStride is the distance between two buffers. If it were a power of two, the starts of all buffers would
	// compete for the same few CPU cache lines.
	readStride     = maxDatagram + 2048
	readBufferSize = readMessages * readStride
	// readControl is large enough for all control messages: timestamp, IPv4 and IPv6 local address, segment size, and
	// the ECN bits that QUIC requests.
	readControl = 192
)

// reader holds the receive state. It is used only by the reading goroutine.
type reader struct {
	raw     syscall.RawConn
	now     func() int64
	receive func(uintptr) bool // recvmmsg method value, cached to avoid an allocation
	try     func(uintptr)      // like receive, for a read that does not wait
	want    int                // how many messages to read
	got     int                // how many messages were read
	err     error

	next   int      // index of the next message
	rest   []byte   // datagrams of the current message that Read has not returned yet
	size   int      // size of each datagram in rest, except the last
	common Datagram // fields shared by all datagrams in rest

	// wall and mono are the time of the last system call, measured with the kernel's wall clock and with the now
	// function, respectively. last is the latest Datagram.At.
	wall, mono, last int64

	buf      []byte
	headers  [readMessages]header
	parts    [readMessages]unix.Iovec
	names    [readMessages]sockaddr
	controls [readMessages][readControl]byte
}

func (r *reader) init(raw syscall.RawConn, now func() int64) {
	r.raw, r.now, r.last = raw, now, now()
	r.receive = r.recvmmsg
	r.try = func(fd uintptr) { r.recvmmsg(fd) }
}

// use sets the memory for the messages, which has readBufferSize bytes.
func (r *reader) use(buf []byte) {
	r.buf = buf
	for i := range r.headers {
		r.parts[i].Base = &r.buf[i*readStride]
		r.parts[i].SetLen(maxDatagram)
		h := &r.headers[i]
		h.Name, h.Iov, h.Control = &r.names[i][0], &r.parts[i], &r.controls[i][0]
		h.SetIovlen(1)
	}
	r.next, r.got = readMessages, readMessages // start with no pending messages
}

func (r *reader) read(in []Datagram) (n int, err error) {
	for n == 0 {
		if len(r.rest) == 0 && r.next == r.got {
			if err := r.call(len(in), true); err != nil {
				return 0, err
			}
		}
		n = r.take(in)
	}
	return n, nil
}

// poll is like read, but does not wait. more is false if the kernel had no further messages.
func (r *reader) poll(in []Datagram) (n int, more bool, err error) {
	if len(r.rest) == 0 && r.next == r.got {
		if err := r.call(len(in), false); err != nil {
			return 0, false, err
		}
	}
	n = r.take(in)
	return n, len(r.rest) > 0 || r.next < r.got || r.got == r.want, nil
}

// call reads at most n messages.
func (r *reader) call(n int, wait bool) (err error) {
	if r.buf == nil {
		r.use(make([]byte, readBufferSize))
	}
	for i := range r.headers[:r.got] {
		h := &r.headers[i]
		h.Namelen = uint32(len(r.names[i]))
		h.SetControllen(readControl)
	}
	r.want, r.got, r.next = min(n, readMessages), 0, 0
	if wait {
		err = r.raw.Read(r.receive)
	} else {
		err = r.raw.Control(r.try)
	}
	if err != nil {
		return err
	}
	// Read the wall clock first. If the thread is preempted between the two reads, datagrams then appear to have
	// arrived later, rather than to have been queued in the network.
	r.wall, r.mono = time.Now().UnixNano(), r.now()
	return r.err
}

// recvmmsg reads the waiting messages. It returns false if there are none.
func (r *reader) recvmmsg(fd uintptr) bool {
	for failed := 0; ; {
		n, _, errno := syscall.RawSyscall6(unix.SYS_RECVMMSG, fd, uintptr(unsafe.Pointer(&r.headers[0])), uintptr(r.want),
			unix.MSG_DONTWAIT, 0, 0)
		switch errno {
		case 0:
			r.got, r.err = int(n), nil
			return true
		case unix.EAGAIN:
			return false
		case unix.EINTR:
			continue
		}
		if failed++; failed == maxErrors {
			r.err = os.NewSyscallError("recvmmsg", errno)
			return true
		}
	}
}

// take fills the slice in with datagrams from the messages that have already been read. It returns the number of
// datagrams.
func (r *reader) take(in []Datagram) (n int) {
	for n < len(in) {
		if len(r.rest) == 0 {
			if r.next == r.got {
				break
			}
			r.open(r.next)
			r.next++
			continue
		}
		size := min(r.size, len(r.rest))
		in[n] = r.common
		in[n].B = r.rest[:size:size]
		r.rest = r.rest[size:]
		n++
	}
	return n
}

// open starts processing message i by setting rest, size and common.
func (r *reader) open(i int) {
	h := &r.headers[i]
	r.rest = r.buf[i*readStride:][:h.n]
	r.size = len(r.rest)
	r.common = Datagram{From: r.names[i].get()}
	at := r.mono
	for control := r.controls[i][:h.Controllen]; len(control) > 0; {
		c, data, rest, err := unix.ParseOneSocketControlMessage(control)
		if err != nil {
			break
		}
		control = rest
		switch {
		case c.Level == unix.SOL_SOCKET && c.Type == unix.SCM_TIMESTAMPNS && len(data) >= 16:
			sec, nsec := int64(binary.NativeEndian.Uint64(data)), int64(binary.NativeEndian.Uint64(data[8:]))
			at -= r.wall - (sec*1e9 + nsec)
		case c.Level == unix.IPPROTO_UDP && c.Type == unix.UDP_GRO && len(data) >= 4:
			r.size = max(1, int(int32(binary.NativeEndian.Uint32(data))))
		case c.Level == unix.IPPROTO_IP && c.Type == unix.IP_PKTINFO && len(data) >= unix.SizeofInet4Pktinfo:
			// Use the local address, which is the right source address for a reply. The destination in the IP header
			// may be a broadcast address.
			r.common.To = netip.AddrFrom4([4]byte(data[4:8]))
		case c.Level == unix.IPPROTO_IPV6 && c.Type == unix.IPV6_PKTINFO && len(data) >= unix.SizeofInet6Pktinfo:
			r.common.To = netip.AddrFrom16([16]byte(data[:16])).Unmap()
		}
	}
	// Clamp the arrival time, because the wall clock may have been changed since the datagram arrived.
	r.last = min(max(at, r.last), r.mono)
	r.common.At = r.last
}
