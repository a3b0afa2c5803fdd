package budget

import "maille/relay/leaky"

const (
	// handshakeBurst and handshakeRate (per second) limit the handshake records that a client may send. A flight has at
	// most ten records, each may be retransmitted a few times on a lossy link, and more than one flight can arrive
	// before the node responds.
	handshakeBurst, handshakeRate = 128, 4
)

// Handshakes rate-limits a client's DTLS records other than application data: handshake, ChangeCipherSpec and alert
// records, and all DTLS 1.3 records until the handshake is complete. pion retains complete messages, plus up to 2 MB of
// fragments, and can respond to a message by resending its last flight. It does so even for plaintext records, which
// anyone can forge. Handshakes is not safe for concurrent use.
type Handshakes struct {
	records leaky.Bucket
	done    bool
}

// Done marks the handshake as complete on both sides. Handshake records are rejected from then on, because
// renegotiation is not supported.
func (h *Handshakes) Done() { h.done = true }

// Take reports whether a record is allowed at time now, in nanoseconds. Alerts are still allowed after Done, because
// they close connections.
func (h *Handshakes) Take(alert bool, now int64) bool {
	return (alert || !h.done) && h.records.Take(1, now, handshakeRate, handshakeBurst)
}

// Replies rate-limits what a DTLS 1.3 client sends after the handshake, such as KeyUpdate messages, each of which makes
// pion derive keys. Their content type is encrypted, so Replies counts the datagrams with which pion acknowledges them.
// Only the authenticated client can cause those. Replies is not safe for concurrent use.
type Replies struct {
	data      int // datagrams of application data that are about to be sent
	datagrams leaky.Bucket
}

// ExpectData exempts the next datagram, because the node is about to write application data.
func (r *Replies) ExpectData() { r.data++ }

// Take counts an encrypted datagram that the node sends at time now, in nanoseconds, and reports whether the client is
// within its limit.
func (r *Replies) Take(now int64) bool {
	if r.data > 0 {
		r.data--
		return true
	}
	return r.datagrams.Take(1, now, handshakeRate, handshakeBurst)
}
