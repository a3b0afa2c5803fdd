package rtc

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"maille/node/rtc/rtpio"
)

const (
	// maxRepeated limits the datagrams that are sent twice. It covers the last DTLS flight, both directions of the SCTP
	// handshake, and the opening of three data channels.
	maxRepeated = 12
	// repeatPeriod is how long that takes on a slow path: four round trips of 500 ms.
	repeatPeriod = int64(2 * time.Second)
)

// repeater sends the datagrams that complete a connection's setup a second time, after flightInterval. Losing one would
// otherwise cost a second: DTLS has no timer for the server's last flight (in DTLS 1.3, an ACK), and pion's initial SCTP
// timeout is not configurable. The copies are identical, so the client's replay protection discards those that it does
// not need (RFC 6347 section 4.1.2.6).
type repeater struct {
	mu      sync.Mutex // guards the fields below
	count   int
	started int64
	pending []repetition // oldest first
}

type repetition struct {
	b  []byte
	at int64
}

// sent records a DTLS datagram, and returns when to call due.
func (r *repeater) sent(b []byte, now int64) (next int64) {
	if b[0] != typeChangeCipher && !needsDataKeys(b) {
		return rtpio.Never
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count == 0 {
		r.started = now
	}
	if r.count == maxRepeated || now-r.started > repeatPeriod {
		return rtpio.Never
	}
	r.count++
	r.pending = append(r.pending, repetition{bytes.Clone(b), now + int64(flightInterval)})
	return r.pending[0].at
}

// due passes the datagrams that are due to send, and returns when to call it again.
func (r *repeater) due(now int64, send func(b []byte)) (next int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.pending) > 0 {
		if r.pending[0].at > now {
			return r.pending[0].at
		}
		send(r.pending[0].b)
		r.pending = slices.Delete(r.pending, 0, 1)
	}
	r.pending = nil
	return rtpio.Never
}
