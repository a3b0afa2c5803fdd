//go:build amd64 || arm64

package udp

import (
	"encoding/binary"
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// maxCall limits the bytes per system call, to keep each call short (see maxMessages).
	maxCall = 1 << 18
	// writeControl is large enough for both control messages: source address and segment size.
	writeControl = 64
)

// writer holds the buffers for one writing goroutine.
type writer struct {
	*batch
	try  func(uintptr)      // calls sendmmsg; cached to avoid an allocation
	wait func(uintptr) bool // like try, but retried until the socket is writable

	n, bytes int // count and total size of the prepared messages
	at, end  int // range of messages for the next call
	sent     int
	err      syscall.Errno

	headers  [maxMessages]header
	parts    [maxMessages]unix.Iovec
	names    [maxMessages]sockaddr
	controls [maxMessages][writeControl]byte
	sizes    [maxMessages]int // segment size of each message
}

func newWriter(s *batch) *writer {
	w := &writer{batch: s}
	w.try = func(fd uintptr) { w.sendmmsg(fd) }
	w.wait = w.sendmmsg
	for i := range w.headers {
		h := &w.headers[i]
		h.Name, h.Iov = &w.names[i][0], &w.parts[i]
		h.SetIovlen(1)
	}
	return w
}

func (s *batch) write(ms []Message) {
	w := s.writers.Get().(*writer)
	for i := range ms {
		m := &ms[i]
		size := m.Size
		if size <= 0 || size > len(m.B) {
			size = len(m.B)
		}
		limit := size // maximum bytes per kernel message
		if size < len(m.B) && s.segments && !s.noGSO.skip(m.To) {
			limit = max(1, min(MaxSegments, MaxTrain/size)) * size
		}
		for b := m.B; len(b) > 0; {
			n := min(limit, len(b))
			w.add(b[:n], size, m.To, m.From)
			b = b[n:]
		}
	}
	w.flush()
	s.writers.Put(w)
}

// add prepares a message for sending. If the batch is full, it first flushes the pending messages.
func (w *writer) add(b []byte, size int, to netip.AddrPort, from netip.Addr) {
	if w.n == maxMessages || w.n > 0 && w.bytes+len(b) > maxCall {
		w.flush()
	}
	i := w.n
	h := &w.headers[i]
	h.Namelen = w.names[i].put(to, w.six)
	control, ok := w.putFrom(w.controls[i][:], from)
	if !ok || h.Namelen == 0 {
		w.unsent.count(errAddress, segments(len(b), size))
		return
	}
	if len(b) > size {
		var data []byte
		data, control = putControl(control, unix.IPPROTO_UDP, unix.UDP_SEGMENT, 2)
		binary.NativeEndian.PutUint16(data, uint16(size))
	}
	h.Control = nil
	if n := writeControl - len(control); n > 0 {
		h.Control = &w.controls[i][0]
		h.SetControllen(n)
	} else {
		h.SetControllen(0)
	}
	w.parts[i].Base = &b[0]
	w.parts[i].SetLen(len(b))
	w.sizes[i] = size
	w.n, w.bytes = w.n+1, w.bytes+len(b)
}

// putFrom writes the control message for the source address and returns the rest of b. It returns
// false if the socket cannot use this address.
func (w *writer) putFrom(b []byte, from netip.Addr) (rest []byte, ok bool) {
	var data []byte
	switch {
	case !from.IsValid():
		return b, true
	case w.six:
		data, rest = putControl(b, unix.IPPROTO_IPV6, unix.IPV6_PKTINFO, unix.SizeofInet6Pktinfo)
		clear(data)
		*(*[16]byte)(data) = from.As16()
	case from.Unmap().Is4():
		data, rest = putControl(b, unix.IPPROTO_IP, unix.IP_PKTINFO, unix.SizeofInet4Pktinfo)
		clear(data)
		*(*[4]byte)(data[4:]) = from.As4()
	default:
		return b, false
	}
	return rest, true
}

// flush writes the prepared messages. If the kernel rejects one, flush continues with the next.
func (w *writer) flush() {
	for at := 0; at < w.n; {
		sent, err := w.send(at, w.n)
		at += sent
		if err != nil {
			w.refused(at, err)
			at++
		}
	}
	clear(w.parts[:w.n]) // so that the caller's memory can be freed
	w.n, w.bytes = 0, 0
}

// refused handles a send error for message i. If segmentation offload may be the cause, it resends the datagrams
// individually.
func (w *writer) refused(i int, err error) {
	p, size := w.parts[i], w.sizes[i]
	b := unsafe.Slice(p.Base, int(p.Len))
	if len(b) <= size || !isGSOError(err) {
		w.unsent.count(err, segments(len(b), size))
		return
	}
	h := &w.headers[i]
	h.SetControllen(int(h.Controllen) - unix.CmsgSpace(2)) // drop the last control message, the segment size
	all := true
	for len(b) > 0 {
		n := min(size, len(b))
		w.parts[i].Base = &b[0]
		w.parts[i].SetLen(n)
		if _, err := w.send(i, i+1); err != nil {
			w.unsent.count(err, 1)
			all = false
		}
		b = b[n:]
	}
	if all {
		w.unsent[unsentNoGSO].Add(1)
		w.noGSO.refused(w.names[i].get())
	}
}

// send writes the messages in the range [at, end) with one system call, which may send only some of them. A returned
// error applies to the first unsent message.
func (w *writer) send(at, end int) (sent int, err error) {
	w.at, w.end = at, end
	// raw.Write allows only one goroutine at a time, so use it only to wait for the socket to become writable.
	err = w.raw.Control(w.try)
	if err == nil && w.err == unix.EAGAIN {
		err = w.raw.Write(w.wait)
	}
	switch {
	case err != nil:
		return 0, err
	case w.err != 0:
		return 0, w.err
	}
	return w.sent, nil
}

// sendmmsg makes the system call. It returns false if the socket's send buffer is full.
func (w *writer) sendmmsg(fd uintptr) bool {
	for {
		n, _, errno := syscall.RawSyscall6(unix.SYS_SENDMMSG, fd, uintptr(unsafe.Pointer(&w.headers[w.at])), uintptr(w.end-w.at),
			unix.MSG_DONTWAIT, 0, 0)
		w.sent, w.err = int(n), errno
		if errno != unix.EINTR {
			return errno != unix.EAGAIN
		}
	}
}

func segments(n, size int) int { return (n + size - 1) / size }
