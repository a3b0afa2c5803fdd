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

// The records of DTLS 1.2 (RFC 6347 section 4.1), and the plaintext records of DTLS 1.3.
const (
	recordHeader     = 13
	typeChangeCipher = 20 // the lowest content type
	typeAlert        = 21
	typeHandshake    = 22
	typeData         = 23
	typeACK          = 26 // DTLS 1.3 only
)

// The first byte of an encrypted DTLS 1.3 record (RFC 9147 section 4). Its unified header hides the content type.
const (
	unifiedMask      = 0xf0 // includes the flag for a connection ID, which the node never negotiates
	unifiedBits      = 0x20
	unifiedLongSeq   = 0x08 // the sequence number has two bytes instead of one
	unifiedHasLength = 0x04 // otherwise the record fills the datagram
	unifiedEpoch     = 0x03 // the lowest bits of the epoch
	firstDataEpoch   = 3    // the encrypted handshake has epoch 2
)

// isPlaintext reports whether a record without a unified header has epoch 0.
func isPlaintext(rec []byte) bool { return binary.BigEndian.Uint16(rec[3:]) == 0 }

// isUnified reports whether a record or datagram starts with a unified header.
func isUnified(b []byte) bool { return b[0]&unifiedMask == unifiedBits }

// needsDataKeys reports whether a record or datagram from the start of a connection uses the keys for application data.
// A later KeyUpdate changes the epoch.
func needsDataKeys(b []byte) bool {
	return b[0] == typeData || isUnified(b) && b[0]&unifiedEpoch == firstDataEpoch
}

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
		if mayBeData := rec[0] == typeData || secured && isUnified(rec); !mayBeData {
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
	if isUnified(rec) {
		return true
	}
	plaintext := isPlaintext(rec)
	switch rec[0] {
	case typeHandshake:
		return true
	case typeChangeCipher:
		return len(rec) == recordHeader+1 && rec[recordHeader] == 1
	case typeAlert:
		return !secured || !plaintext
	case typeData:
		return secured && !plaintext
	case typeACK:
		return !secured && plaintext
	}
	return false
}

// endHandshake rejects further handshake records. Call it once the client is known to need no retransmission.
func (c *recordConn) endHandshake() { locked(&c.mu, c.handshakes.Done) }

// isDTLS distinguishes DTLS records from the other packets on the connection (RFC 7983 section 7).
func isDTLS(b []byte) bool { return len(b) > 0 && b[0] >= typeChangeCipher && b[0] < 64 }

// split returns the first record of a non-empty datagram and the remaining bytes. ok is false if there is no complete
// record.
func split(b []byte) (rec, rest []byte, ok bool) {
	header := recordHeader
	if isUnified(b) {
		if b[0]&unifiedHasLength == 0 {
			return b, nil, true
		}
		if header = 4; b[0]&unifiedLongSeq != 0 {
			header++
		}
	}
	if len(b) < header {
		return nil, nil, false
	}
	n := header + int(binary.BigEndian.Uint16(b[header-2:])) // every header ends with the length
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

// WriteToNonBlock implements netctx.NonBlockWritePacketConn, which saves pion a context for every record.
func (c *recordConn) WriteToNonBlock(b []byte, to net.Addr) (n int, done bool, err error) {
	n, err = c.WriteTo(b, to)
	return n, true, err
}

func (c *recordConn) LocalAddr() net.Addr               { return noAddr }
func (c *recordConn) SetReadDeadline(t time.Time) error { return c.queue.SetReadDeadline(t) }

func (c *recordConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.queue.Close()
}
