package udp

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"time"
)

const (
	// maxDatagram is larger than any datagram.
	maxDatagram = 1 << 16
	// maxErrors is the number of consecutive errors that Read tolerates. The system reports each ICMP error only once,
	// so a persistent error must have another cause.
	maxErrors = 16
)

// single reads and writes one datagram at a time. It works with any conn.
type single struct {
	conn   net.PacketConn
	udp    *net.UDPConn // conn if it is a *net.UDPConn, whose methods avoid allocating addresses
	now    func() int64
	timed  timed      // nil if conn does not provide arrival times
	local  netip.Addr // the zero Addr if conn is bound to all addresses
	buf    []byte
	unsent *unsent
}

// timed is a conn that reports the arrival time of the last datagram read. The simulated network implements it.
type timed interface{ Arrived() time.Time }

func (s *single) init(c net.PacketConn, now func() int64, lost *unsent) {
	s.conn, s.now, s.unsent = c, now, lost
	s.udp, _ = c.(*net.UDPConn)
	s.timed, _ = c.(timed)
	s.buf = make([]byte, maxDatagram)
	if b, ok := c.(interface{ SetReadBuffer(int) error }); ok {
		_ = b.SetReadBuffer(BufferSize)
	}
	if local := addrPort(c.LocalAddr()).Addr(); local.IsValid() && !local.IsUnspecified() {
		s.local = local
	}
}

func (s *single) read(in []Datagram) (int, error) {
	for failed := 0; ; {
		n, from, err := s.readFrom()
		switch {
		case err != nil:
			if failed++; failed == maxErrors || errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
				return 0, err
			}
		case n > 0:
			in[0] = Datagram{B: s.buf[:n], From: from, To: s.local, At: s.now()}
			if s.timed != nil {
				in[0].At -= int64(time.Since(s.timed.Arrived()))
			}
			return 1, nil
		}
	}
}

func (s *single) readFrom() (int, netip.AddrPort, error) {
	if s.udp != nil {
		n, from, err := s.udp.ReadFromUDPAddrPort(s.buf)
		return n, unmap(from), err
	}
	n, from, err := s.conn.ReadFrom(s.buf)
	return n, addrPort(from), err
}

func (s *single) write(ms []Message) {
	for i := range ms {
		m := &ms[i]
		for b := m.B; len(b) > 0; {
			n := len(b)
			if m.Size > 0 {
				n = min(n, m.Size)
			}
			if err := s.writeTo(b[:n], m.To); err != nil {
				s.unsent.count(err, 1)
			}
			b = b[n:]
		}
	}
}

func (s *single) writeTo(b []byte, to netip.AddrPort) error {
	if !to.IsValid() {
		return errAddress
	}
	var err error
	if s.udp != nil {
		_, err = s.udp.WriteToUDPAddrPort(b, to)
	} else {
		_, err = s.conn.WriteTo(b, net.UDPAddrFromAddrPort(to))
	}
	return err
}

// addrPort converts a UDP address. It returns the zero AddrPort for any other address.
func addrPort(a net.Addr) netip.AddrPort {
	if a, ok := a.(*net.UDPAddr); ok && a != nil {
		return unmap(a.AddrPort())
	}
	return netip.AddrPort{}
}

func unmap(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }
