package rtc

import (
	"bytes"
	"net"
	"time"

	"maille/node/rtc/budget"
)

// A browser that moves here from a failed node still has its SCTP association with that node, and retransmits the
// unacknowledged messages over the new DTLS connection. It discards them when this node restarts the association, and the
// SDK has no copy. The node therefore listens first. It cannot acknowledge anything, so it gets one packet's worth of
// messages (RFC 9260 section 6.3.3). That is usually all, because the sender's window shrinks to one packet at the first
// timeout, and messages that it has not transmitted survive the restart.

// SalvageData postpones the SCTP handshake of a resumed peer until the client has retransmitted, for at most timeout from
// now. The handler receives the retransmitted reliable messages, which can include duplicates.
func (p *Peer) SalvageData(timeout time.Duration) {
	locked(&p.data.mu, func() { p.data.salvageUntil = time.Now().Add(timeout) })
}

func (p *Peer) salvage(conn net.Conn) {
	p.data.mu.Lock()
	until := p.data.salvageUntil
	stream, known := p.data.former[Reliable]
	p.data.mu.Unlock()
	if known && time.Now().Before(until) {
		for _, m := range readRetransmission(conn, stream, until) {
			p.receiveData(Reliable, bytes.Clone(m))
		}
	}
}

// maxSCTPPacket is the size of pion's DTLS receive buffer.
const maxSCTPPacket = 8192

// readRetransmission returns the messages of a stream in the first packet that has any.
func readRetransmission(conn net.Conn, stream uint16, until time.Time) [][]byte {
	if conn.SetReadDeadline(until) != nil {
		return nil
	}
	defer func() { _ = conn.SetReadDeadline(time.Time{}) }() // the handshake reports a closed connection
	for b := make([]byte, maxSCTPPacket); ; {
		n, err := conn.Read(b)
		if err != nil {
			return nil
		}
		if messages, restarts := budget.Messages(b[:n], stream); len(messages) > 0 || restarts {
			return messages
		}
	}
}
