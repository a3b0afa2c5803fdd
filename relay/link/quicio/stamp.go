package quicio

import (
	"encoding/binary"
	"net"
	"sync/atomic"

	"maille/relay"
)

// Stamp tells when a packet was passed to the kernel. The peer looks up when its kernel received the same packet, which
// gives the delay of the network alone, however long either process waited for the CPU.
type Stamp struct {
	// Packet identifies the packet at both ends: it is the end of its authentication tag. It is 0 in an empty Stamp.
	Packet uint64
	At     int64 // on the relay.Now clock
}

// minPacketLen is the size of the shortest 1-RTT packet: header byte, connection ID, packet number, one frame and tag.
const minPacketLen = 1 + connectionIDSize + 1 + 1 + 16

// isShortHeader reports whether b can be a 1-RTT packet (RFC 9000 section 17.3.1).
func isShortHeader(b []byte) bool { return len(b) >= minPacketLen && b[0]&0xc0 == 0x40 }

func packetID(b []byte) uint64 { return binary.BigEndian.Uint64(b[len(b)-8:]) }

// LastSent returns the stamp of a recent packet to the peer's address.
func (c *Conn) LastSent() Stamp {
	addr, _ := c.QUIC().RemoteAddr().(*net.UDPAddr)
	r := c.socket.remoteAt(addr.AddrPort())
	if r == nil {
		return Stamp{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lastSent
}

// ArrivalOf returns when the kernel received a recent packet, if it did.
func (c *Conn) ArrivalOf(packet uint64) (at int64, ok bool) {
	return c.socket.arrivals.find(packet, relay.Now())
}

const (
	// After half a second at 10,000 packets per second, three quarters of the entries are still there. The peer's
	// question follows the packet within milliseconds.
	arrivalSlots = 1 << 14
	// An entry's low timeBits are the arrival time in nanoseconds, which wraps after 18 minutes. The other bits are
	// the upper bits of the packet's ID.
	timeBits = 40
	timeMask = 1<<timeBits - 1
)

// arrivalTable holds the arrival times of recent packets. A new packet replaces the one in its slot.
type arrivalTable [arrivalSlots]atomic.Uint64

func (t *arrivalTable) add(packet uint64, at int64) {
	slot := &t[packet%arrivalSlots]
	if slot.Load()>>timeBits != packet>>timeBits { // a duplicate keeps the first time
		slot.Store(packet&^timeMask | uint64(at)&timeMask)
	}
}

func (t *arrivalTable) find(packet uint64, now int64) (at int64, ok bool) {
	entry := t[packet%arrivalSlots].Load()
	if entry == 0 || entry>>timeBits != packet>>timeBits {
		return 0, false
	}
	return now - int64((uint64(now)-entry)&timeMask), true
}
