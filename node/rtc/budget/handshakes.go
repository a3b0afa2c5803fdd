package budget

import "maille/relay/leaky"

const (
	// handshakeBurst and handshakeRate (per second) limit the handshake records that a client may send. A flight has at
	// most ten records, each may be retransmitted a few times on a lossy link, and more than one flight can arrive
	// before the node responds.
	handshakeBurst, handshakeRate = 128, 4
)

// Handshakes rate-limits a client's DTLS records other than application data: handshake, ChangeCipherSpec and alert
// records. pion retains complete messages for the lifetime of the connection, plus up to 2 MB of fragments, and
// responds to each message by resending its last flight. It does so even for plaintext records, which anyone can forge.
// Handshakes is not safe for concurrent use.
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
