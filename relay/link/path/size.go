package path

import (
	"time"

	"maille/relay"
	"maille/relay/wire"
)

// datagramSizes are the candidate datagram sizes in bytes. With QUIC, UDP and IPv4 headers, they produce packets of
// about 1,255, 1,155 and 1,055 bytes.
var datagramSizes = [...]int{wire.MaxDatagram, 1100, 1000}

const (
	// An MTU black hole is assumed if blackholeLosses consecutive full-size datagrams are lost while smaller ones, sent
	// after the first loss, arrive. Even at 50% random loss, the chance of a false positive is one in a million.
	blackholeLosses = 20
	blackholeSmall  = 3
	// minBlackholeDuration is the minimum time between the first and the last lost datagram for an MTU black hole to be
	// assumed. A full queue can also drop only large packets, but it drains sooner than this.
	minBlackholeDuration = int64(150 * time.Millisecond)
	// After minSizeProbeInterval, the next larger size is probed with SizeProbeCount datagrams. The interval doubles
	// after each failure, up to maxSizeProbeInterval.
	SizeProbeCount       = 3
	minSizeProbeInterval = int64(10 * time.Second)
	maxSizeProbeInterval = int64(5 * time.Minute)
	// A new link retries sooner, because random loss is the likelier cause.
	firstSizeProbeInterval = int64(time.Second)
)

// sizer chooses the datagram size. A path can silently start dropping full-size datagrams, for example when traffic is
// rerouted through a tunnel, and QUIC sees this only as loss. sizer does no I/O.
type sizer struct {
	index int // index into datagramSizes
	since int64

	fullArrived  int64 // send time of the latest full-size datagram that arrived
	firstLost    int64 // send time of the first full-size datagram lost after that
	lostInRow    int   // consecutive full-size datagrams lost
	smallArrived [blackholeSmall]int64

	probeAt, wait int64
	probesSent    int // datagrams sent in the current probe of the larger size
}

var startingSizer = sizer{index: 1, wait: firstSizeProbeInterval / 2}

// StartSmall makes the link use full-size datagrams only after a probe of that size has arrived.
func (g *Sent) StartSmall() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sizer = startingSizer
}

// max returns the size of the probe that is due, or else that of the largest datagram.
func (z *sizer) max(now int64) int {
	size := datagramSizes[z.index]
	if z.index > 0 && now >= z.probeAt {
		size = datagramSizes[z.index-1]
	}
	return size
}

// noteSent records the size of a sent datagram.
func (z *sizer) noteSent(size int, now int64) {
	if size <= datagramSizes[z.index] {
		return
	}
	if z.probesSent++; z.probesSent >= SizeProbeCount {
		z.probesSent = 0
		z.wait = min(2*z.wait, maxSizeProbeInterval)
		z.probeAt = now + z.wait
	}
}

// isFull reports whether a datagram is full-size, meaning that it exceeds the next smaller candidate size.
func (z *sizer) isFull(size int) bool {
	return z.index+1 < len(datagramSizes) && size > datagramSizes[z.index+1]
}

// noteArrived records the arrival of a datagram that was sent at sentAt.
func (z *sizer) noteArrived(size int, sentAt int64) {
	switch {
	case size > datagramSizes[z.index]:
		if sentAt > z.since { // the larger size works
			z.index--
			*z = sizer{index: z.index, since: sentAt, fullArrived: sentAt, wait: minSizeProbeInterval, probeAt: sentAt + minSizeProbeInterval}
		}
	case z.isFull(size):
		z.fullArrived, z.lostInRow = max(z.fullArrived, sentAt), 0
	default:
		copy(z.smallArrived[:], z.smallArrived[1:])
		z.smallArrived[blackholeSmall-1] = sentAt
	}
}

// noteLost records a lost datagram and returns true if the size was reduced.
func (z *sizer) noteLost(size int, sentAt, now int64) bool {
	if !z.isFull(size) || size > datagramSizes[z.index] || sentAt < z.fullArrived || sentAt < z.since {
		return false
	}
	if z.lostInRow == 0 {
		z.firstLost = sentAt
	}
	z.firstLost = min(z.firstLost, sentAt)
	if z.lostInRow++; z.lostInRow < blackholeLosses || sentAt-z.firstLost < minBlackholeDuration || z.smallArrived[0] <= z.firstLost {
		return false
	}
	*z = sizer{index: z.index + 1, since: now, wait: max(z.wait, minSizeProbeInterval)}
	z.probeAt = now + z.wait
	return true
}

// ProbeSize returns the size of the probes that are due, or else SteadySize.
func (g *Sent) ProbeSize(now int64) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.sizer.max(now)
}

// SteadySize returns the size of the largest datagram that the path is known to carry.
func (g *Sent) SteadySize() int { return g.ProbeSize(-relay.Never) }
