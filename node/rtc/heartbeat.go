package rtc

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"hash/crc32"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// An SCTP packet with one HEARTBEAT or HEARTBEAT ACK chunk (RFC 9260 sections 3.1, 3.3.5 and 3.3.6).
const (
	sctpChecksumAt    = 8 // follows the ports and the verification tag
	sctpHeaderSize    = 12
	chunkHeartbeat    = 4
	chunkHeartbeatAck = 5
	heartbeatInfo     = 1
	// nonceSize is not 8, because pion reads 8 bytes as its own timestamp.
	nonceSize     = 12
	nonceAt       = sctpHeaderSize + 8 // follows the chunk and parameter headers
	heartbeatSize = nonceAt + nonceSize
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// heartbeats measures the RTT of a client that receives no media. pion can send heartbeats too, but only reports a
// smoothed RTT that includes delayed acknowledgements.
type heartbeats struct {
	header atomic.Uint64 // the ports and the verification tag of the node's packets

	mu       sync.Mutex // guards the fields below
	conn     net.Conn   // nil until the association is established
	nonce    [nonceSize]byte
	sentAt   int64 // 0 unless an acknowledgement is outstanding
	answered bool  // the client has acknowledged a heartbeat
}

// sent copies the header of an outgoing packet, except that of an INIT, whose verification tag is 0.
func (h *heartbeats) sent(b []byte) {
	if header := binary.BigEndian.Uint64(b); uint32(header) != 0 {
		h.header.Store(header)
	}
}

// next returns a heartbeat that replaces the outstanding one, and the connection to write it to, which may be nil.
func (h *heartbeats) next(now int64) ([]byte, net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, _ = rand.Read(h.nonce[:])
	h.sentAt = now
	b := binary.BigEndian.AppendUint64(make([]byte, 0, heartbeatSize), h.header.Load())[:sctpHeaderSize]
	b = append(b, chunkHeartbeat, 0, 0, heartbeatSize-sctpHeaderSize, 0, heartbeatInfo, 0, 4+nonceSize)
	b = append(b, h.nonce[:]...)
	binary.LittleEndian.PutUint32(b[sctpChecksumAt:], crc32.Checksum(b, castagnoli))
	return b, h.conn
}

// acknowledged returns the RTT in nanoseconds if b consists of the acknowledgement of the outstanding heartbeat.
func (h *heartbeats) acknowledged(b []byte, now int64) (rtt int64, ok bool) {
	if len(b) != heartbeatSize || b[sctpHeaderSize] != chunkHeartbeatAck {
		return 0, false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sentAt == 0 || !bytes.Equal(b[nonceAt:], h.nonce[:]) {
		return 0, false
	}
	rtt, h.sentAt, h.answered = now-h.sentAt, 0, true
	return rtt, true
}

// Ping starts an RTT measurement, whose result appears in Path. It does nothing for a client without data channels.
func (p *Peer) Ping() {
	if b, conn := p.transport.heartbeats.next(p.engine.now()); conn != nil {
		_, _ = conn.Write(b) // fails only when the peer is closing
	}
}

// SilentFor returns the time since the client's last packet, or since an ICE restart began. It is 0 for a client that
// has never answered Ping, and while its packets arrive from a new port.
func (p *Peer) SilentFor() time.Duration {
	h := &p.transport.heartbeats
	h.mu.Lock()
	answers := h.answered
	h.mu.Unlock()
	if connecting, connected := p.Progress(); !answers || !connecting && !connected {
		return 0
	}
	now := p.engine.now()
	if p.transport.ice.Rebinding(now) {
		return 0
	}
	return time.Duration(now - p.transport.ice.Heard())
}
