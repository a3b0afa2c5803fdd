package link

import "time"

// At high audio packet rates a datagram fills up within a millisecond, and waking the bundler for each packet costs
// more than sending the packet. The bundler therefore sends in batches. A batch is sent when a new packet is queued and
// the oldest one has waited for coalesceDelay, or after maxCoalesceDelay if no more packets are queued. Below
// coalesceStartRate packets per second, packets are not delayed.
//
// Measured with 40,000 packets per second arriving in bursts, against a plain QUIC connection with one packet per
// datagram: the two nodes used 1.60 times as much CPU time without batching, and 1.0 to 1.25 times as much with it. A
// packet is delayed by at most a tenth of the 20 ms of audio it contains.
const (
	// coalesceStartRate, in packets per second, corresponds to about thirty rooms with three speakers each.
	coalesceStartRate, coalesceStopRate = 4000.0, 3000.0
	// coalesceDelay is slightly less than 1 ms, the interval at which many sources send.
	coalesceDelay = int64(900 * time.Microsecond)
	// maxCoalesceDelay is longer than coalesceDelay, so that the timer rarely has to wake the bundler.
	maxCoalesceDelay = int64(1900 * time.Microsecond)
	coalesceWindow   = int64(50 * time.Millisecond)
	// A batch of coalescePackets packets is sent immediately, because it fills as many datagrams as QUIC accepts in one
	// burst.
	coalescePackets = 128
)

// coalescer measures the audio packet rate and decides how long to wait for more packets. It does no I/O.
type coalescer struct {
	on          bool
	since       int64
	count       int
	lastSent    int64 // when audio was last sent
	perDatagram int   // number of packets in the last full datagram
	draining    bool  // keep sending until too few packets remain to fill a datagram
}

// noteSent records that an audio packet was sent.
func (g *coalescer) noteSent(now int64) { g.count, g.lastSent = g.count+1, now }

// measure updates the rate and turns coalescing on or off.
func (g *coalescer) measure(now int64) {
	if now-g.since < coalesceWindow {
		return
	}
	rate := float64(g.count) * 1e9 / float64(now-g.since)
	g.on = rate >= coalesceStartRate || g.on && rate >= coalesceStopRate
	g.since, g.count = now, 0
}

// wait returns how long to wait for more packets, or 0 to send now. n is the number of queued packets, and oldest is
// the time at which the first of them was queued. If n is 0, wait returns the time until the next check.
func (g *coalescer) wait(now int64, n int, oldest int64) time.Duration {
	switch {
	case !g.on:
		return 0
	case n >= coalescePackets, n > 0 && now-oldest >= coalesceDelay, n > 0 && g.draining && 4*n >= 3*g.perDatagram:
		g.draining = true
		return 0
	case n > 0:
		g.draining = false
		return time.Duration(maxCoalesceDelay - (now - oldest))
	case now-g.lastSent < 2*maxCoalesceDelay:
		return time.Duration(2 * maxCoalesceDelay)
	}
	*g = coalescer{since: now, perDatagram: g.perDatagram} // the packet rate has dropped
	return 0
}

// coalesceWait returns how long audio should wait for more packets, or 0 to send it now. It is called only when no
// video or repair packets are queued.
func (b *bundler) coalesceWait(now int64) time.Duration {
	q := &b.s.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	n, oldest := q.audio.Len(), now
	if n > 0 {
		oldest = q.audio.At(0).at
	}
	if b.leftoverAudio.p != nil {
		n, oldest = n+1, b.leftoverAudio.at
	}
	b.coalescer.measure(now)
	wait := b.coalescer.wait(now, n, oldest)
	q.coalescing, q.audioSince = b.coalescer.on, 0
	if n > 0 {
		q.audioSince = oldest
	}
	return wait
}

// shouldWakeForAudio reports whether an audio packet that was just queued should wake the bundler.
func (q *queue) shouldWakeForAudio(now int64) bool {
	if q.audioSince == 0 {
		q.audioSince = now
	}
	return !q.coalescing || now-q.audioSince >= coalesceDelay || q.audio.Len() >= coalescePackets
}
