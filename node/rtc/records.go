package rtc

import (
	"encoding/binary"
	"net"
	"sync"
	"time"

	"github.com/pion/transport/v5/packetio"

	"maille/node/limits/rejection"
	"maille/node/rtc/budget"
	"maille/node/rtc/rtpio"
)

// DTLS 1.2 records (RFC 6347 section 4.1).
const (
	recordHeader     = 13
	typeChangeCipher = 20 // the lowest content type
	typeAlert        = 21
	typeHandshake    = 22
	typeData         = 23 // the highest content type without extensions
)

// recordBacklog is how many bytes of records may wait for decryption: a full SCTP receive window, and as much again for
// the headers of small messages. Further records are dropped.
const recordBacklog = 2 * sctpReceive

// recordConn is the net.PacketConn beneath a client's DTLS endpoint. It filters the client's records by their headers.
// Writes never fail, because DTLS and SCTP would shut down permanently, and a connection must survive the loss of its
// path.
type recordConn struct {
	rtpio.NoDeadlines
	write  func(b []byte)
	queue  *packetio.Buffer
	closed chan struct{} // closed with the DTLS endpoint, which the client can also close
	once   sync.Once

	mu         sync.Mutex // guards handshakes
	handshakes budget.Handshakes
}

func newRecordConn(write func(b []byte)) *recordConn {
	c := &recordConn{write: write, queue: packetio.NewBuffer(), closed: make(chan struct{})}
	c.queue.SetLimitSize(recordBacklog)
	return c
}

// put queues a datagram from the client, or returns why it is dropped. secured is true once the handshake is complete.
func (c *recordConn) put(b []byte, secured bool, now int64) (why rejection.Reason, ok bool) {
	for rest := b; len(rest) > 0; {
		var rec []byte
		if rec, rest, ok = split(rest); !ok || !plausible(rec, secured) {
			return rejection.Packet, false
		}
		if rec[0] != typeData {
			locked(&c.mu, func() { ok = c.handshakes.Take(rec[0] == typeAlert, now) })
		}
		if !ok {
			return rejection.Record, false
		}
	}
	_, err := c.queue.Write(b, nil)
	return rejection.Chunk, err == nil
}

// plausible reports whether a record can occur at this stage. Anyone can forge a plaintext record, so after the
// handshake only those are allowed that occur in a retransmission of the last flight.
func plausible(rec []byte, secured bool) bool {
	plaintext := binary.BigEndian.Uint16(rec[3:]) == 0 // the epoch
	switch rec[0] {
	case typeHandshake:
		return true
	case typeChangeCipher:
		return len(rec) == recordHeader+1 && rec[recordHeader] == 1
	case typeAlert:
		return !secured || !plaintext
	case typeData:
		return secured && !plaintext
	}
	return false
}

// endHandshake rejects further handshake records. Call it once the client is known to need no retransmission.
func (c *recordConn) endHandshake() { locked(&c.mu, c.handshakes.Done) }

// isDTLS distinguishes DTLS records from the other packets on the connection (RFC 7983 section 7).
func isDTLS(b []byte) bool { return len(b) > 0 && b[0] >= typeChangeCipher && b[0] < 64 }

// split returns the first record of a datagram and the remaining bytes. ok is false if there is no complete record.
func split(b []byte) (rec, rest []byte, ok bool) {
	if len(b) < recordHeader {
		return nil, nil, false
	}
	n := recordHeader + int(binary.BigEndian.Uint16(b[11:]))
	if n > len(b) {
		return nil, nil, false
	}
	return b[:n], b[n:], true
}

// noAddr stands for both ends of a recordConn, because ICE chooses the addresses.
var noAddr net.Addr = new(net.UDPAddr)

func (c *recordConn) ReadFrom(b []byte) (int, net.Addr, error) {
	n, _, err := c.queue.Read(b, nil)
	return n, noAddr, err
}

func (c *recordConn) WriteTo(b []byte, _ net.Addr) (int, error) {
	c.write(b)
	return len(b), nil
}

func (c *recordConn) LocalAddr() net.Addr               { return noAddr }
func (c *recordConn) SetReadDeadline(t time.Time) error { return c.queue.SetReadDeadline(t) }

func (c *recordConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.queue.Close()
}
