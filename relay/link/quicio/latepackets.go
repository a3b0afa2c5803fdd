package quicio

import "time"

// quic-go keeps the numbers of received packets only to acknowledge them: until the peer has seen its ACK, and in at
// most 64 ranges. It discards every packet below those as a possible duplicate, so a path that reorders packets seems
// to lose them. A Conn therefore holds that limit back while a packet is missing, and detects duplicates itself.

const (
	// A missing packet is accepted for at least lateTimeout, and at most twice as long.
	lateTimeout = int64(200 * time.Millisecond)
	// windowSize is the number of packets that the window covers: lateTimeout at 780 Mbit/s.
	windowSize = 1 << 14
)

// replayWindow accepts each packet number once, like that of IPsec (RFC 4303 section 3.4.3).
type replayWindow struct {
	seen  [windowSize / 64]uint64 // a bit for each number from floor to next
	floor int64                   // the lowest number that can still be accepted
	next  int64                   // one more than the highest number so far
	// The numbers below expiring are given up at expiresAt.
	expiring, expiresAt int64
}

// accept records an authenticated packet, and reports whether it is new.
func (w *replayWindow) accept(number, now int64) bool {
	if number < w.floor || number < w.next && w.has(number) {
		return false
	}
	for n := max(w.next, number-windowSize); n < number; n++ {
		w.seen[n%windowSize/64] &^= 1 << (n % 64)
	}
	w.seen[number%windowSize/64] |= 1 << (number % 64)
	w.next = max(w.next, number+1)
	w.floor = max(w.floor, w.next-windowSize)
	if now >= w.expiresAt {
		w.floor, w.expiring, w.expiresAt = max(w.floor, w.expiring), w.next, now+lateTimeout
	}
	for w.floor < w.next && w.has(w.floor) {
		w.floor++
	}
	return true
}

func (w *replayWindow) has(number int64) bool {
	return w.seen[number%windowSize/64]>>(number%64)&1 != 0
}

// admit reports whether a packet's datagrams may be delivered. A copy that arrives while an earlier packet is missing
// can pass quic-go, whose own frames then have the effect of a retransmission (RFC 9000 section 13.3).
func (c *Conn) admit(number, now int64) bool {
	isNew := c.window.accept(number, now)
	if conn := c.QUIC(); conn != nil && c.history == nil && !c.noHistory {
		var err error
		c.history, err = findHistory(c.socket.inspect(conn))
		if err != nil {
			c.noHistory = true
			c.socket.noHistory.set(err)
		}
	}
	if c.history == nil {
		return true // quic-go has applied its own limit
	}
	// quic-go records this packet next, and closes the connection if it is below the limit.
	c.history.acceptFrom(min(c.window.floor, number))
	c.history.keepConnectionID()
	if !isNew {
		c.duplicates.Add(1)
	}
	return isNew
}

// Duplicates returns the number of packets that were discarded as copies, or as too late to tell.
func (c *Conn) Duplicates() uint64 { return c.duplicates.Load() }
