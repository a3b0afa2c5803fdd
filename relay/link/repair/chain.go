package repair

import (
	"time"

	"maille/relay"
)

const (
	// chainWindow is the number of recent sequence numbers for which duplicates are detected and gaps are repaired. It
	// covers two seconds of the layer with the highest packet rate.
	chainWindow = 1024
	// maxGaps limits the number of gaps awaiting repair per encoding. With more gaps than that, the path is too lossy
	// for repair, and the oldest gap is abandoned.
	maxGaps = 64
	// maxUnknownRun limits how many packets are requested speculatively, without knowing whether they were sent. A
	// longer gap is more likely to be a layer that was omitted.
	maxUnknownRun = 128
	// maxRequests is the maximum number of times that a missing packet is requested and retransmitted. At 5% loss in
	// bursts, about one attempt in ten fails, and a packet that stays lost freezes its video until the next keyframe.
	maxRequests = 4
	// A repair is first requested after minReorderWait, or later if the path reorders packets.
	minReorderWait = int64(3 * time.Millisecond)
	// earlyRetryDelay is how long the rest of an answer may follow its first packet.
	earlyRetryDelay = int64(15 * time.Millisecond)
	// The chain is reset after chainIdleTimeout without a packet. At 3,000 packets per second, sequence numbers cannot
	// wrap within that time.
	chainIdleTimeout = int64(10 * time.Second)
	// A packet is requested only while the retransmission would still be useful. For audio, the limit is the longest
	// playout delay that clients use. For video the limit is one second, after which requesting a keyframe is more
	// effective.
	maxAudioRepairTime = int64(400 * time.Millisecond)
	maxVideoRepairTime = int64(time.Second)
	// A gap is abandoned one round trip plus repairDeadline after the last request.
	repairDeadline = int64(150 * time.Millisecond)
)

// Chain detects packet loss in one encoding. The sender may skip sequence numbers deliberately, so each packet carries
// the sequence number of its predecessor on this link, and only a break in that chain counts as a loss.
type Chain struct {
	seen          [chainWindow]seenPacket
	newest        uint16
	started       bool
	restart       bool  // see Restart
	lastAt        int64 // when the last packet arrived
	gaps          []gap
	maxRepairTime int64 // maximum useful delay of a repair; 0 means unlimited

	// Lost counts packets that were never repaired, and Repaired counts packets recovered by retransmission.
	// LateRepairs counts the repaired packets that had already been abandoned. Duplicates counts packets received more
	// than once.
	Received, Duplicates, Repaired, LateRepairs, Lost uint64
}

type seenPacket struct {
	seq   uint16
	state uint8
}

const (
	seenNothing = iota
	seenReceived
	seenMissing
)

// gap is a range of missing packets [from, to]. The packet numbered to is known to have been sent; the earlier ones may
// have been skipped by the sender.
type gap struct {
	from, to uint16
	noticed  int64
	due      int64 // when the gap is next requested or is abandoned
	requests uint8
}

func NewChain(kind relay.Kind) *Chain {
	if kind == relay.Audio {
		return &Chain{maxRepairTime: maxAudioRepairTime}
	}
	return &Chain{maxRepairTime: maxVideoRepairTime}
}

func (c *Chain) at(seq uint16) *seenPacket { return &c.seen[seq%chainWindow] }

func (c *Chain) state(seq uint16) uint8 {
	if s := c.at(seq); s.seq == seq {
		return s.state
	}
	return seenNothing
}

// Restart makes the next packet start a new sequence number space. The counters are kept.
func (c *Chain) Restart() { c.restart = true }

// Receive records a packet. If duplicate is true, the caller must drop the packet. gapped is true if a new gap needs
// repair.
func (c *Chain) Receive(seq, prev uint16, hasPrev bool, now int64) (duplicate, gapped bool) {
	if c.started && (c.restart || now-c.lastAt > chainIdleTimeout) {
		c.seen, c.gaps, c.started = [chainWindow]seenPacket{}, c.gaps[:0], false
		hasPrev = hasPrev && prev != c.newest && seq-prev <= maxUnknownRun // a gap from before the pause is not a loss
	}
	c.lastAt, c.restart = now, false
	if !c.started {
		c.started, c.newest = true, seq-1
		if hasPrev {
			c.newest = prev - 1
		}
	}
	if int16(seq-c.newest) <= -chainWindow {
		return false, false
	}
	c.advance(seq)
	switch c.state(seq) {
	case seenReceived:
		c.Duplicates++
		return true, false
	case seenMissing:
		c.fillMissing(seq)
	}
	c.Received++
	*c.at(seq) = seenPacket{seq: seq, state: seenReceived}
	gapped = hasPrev && c.Expect(prev, now)
	if i := c.gapWith(seq); i >= 0 && c.gaps[i].to == seq {
		c.shrink(i, now)
	}
	return false, gapped
}

// Recover is like Receive for a packet that was recovered from parity, which does not count as a repair.
func (c *Chain) Recover(seq, prev uint16, hasPrev bool, now int64) (duplicate, gapped bool) {
	if c.state(seq) == seenMissing && c.gapWith(seq) >= 0 {
		*c.at(seq) = seenPacket{}
	}
	return c.Receive(seq, prev, hasPrev, now)
}

// advance makes seq the newest sequence number, unless it is older.
func (c *Chain) advance(seq uint16) {
	ahead := int16(seq - c.newest)
	if ahead <= 0 {
		return
	}
	// The slot of a skipped number must not keep its entry until the sequence numbers wrap and match it again.
	for i := range min(ahead, chainWindow) {
		*c.at(seq - uint16(i)) = seenPacket{}
	}
	c.newest = seq
}

// Expect records that a packet was sent. It returns true if that reveals a new gap.
func (c *Chain) Expect(seq uint16, now int64) (gapped bool) {
	if seq-c.newest <= maxUnknownRun {
		c.advance(seq) // even a predecessor can be ahead: a packet that was repaired upstream is sent after newer ones
	}
	if c.state(seq) != seenNothing {
		return false
	}
	behind := int16(c.newest - seq)
	if behind < 0 || behind >= chainWindow {
		return false
	}
	*c.at(seq) = seenPacket{seq: seq, state: seenMissing}
	if c.gapWith(seq) >= 0 {
		return false // already covered by an existing gap
	}
	if len(c.gaps) >= maxGaps {
		c.giveUp(0)
	}
	c.gaps = append(c.gaps, gap{from: c.unknownBefore(seq), to: seq, noticed: now, due: now + minReorderWait})
	return true
}

// gapWith returns the index of the gap that contains seq, or -1 if there is none.
func (c *Chain) gapWith(seq uint16) int {
	for i := range c.gaps {
		if g := &c.gaps[i]; seq-g.from <= g.to-g.from {
			return i
		}
	}
	return -1
}

// unknownBefore returns the start of the run of unknown sequence numbers immediately before seq. It returns seq if the
// run is empty or longer than maxUnknownRun.
func (c *Chain) unknownBefore(seq uint16) uint16 {
	for n := uint16(1); n <= maxUnknownRun; n++ {
		if c.state(seq-n) != seenNothing {
			return seq - n + 1
		}
	}
	return seq
}

// fillMissing records that a missing packet has arrived.
func (c *Chain) fillMissing(seq uint16) {
	i := c.gapWith(seq)
	if i < 0 {
		c.Repaired++ // the gap was abandoned too early
		c.LateRepairs++
		c.Lost--
		return
	}
	if c.gaps[i].requests > 0 {
		c.Repaired++
	}
}

// shrink moves the end of a gap back to the last packet that is known to be missing, or removes the gap if there is
// none. All retransmissions for one request are sent together. Once the first has arrived, shrink therefore schedules
// an early retry for the packets that are still missing.
func (c *Chain) shrink(i int, now int64) {
	g := &c.gaps[i]
	for c.state(g.to) != seenMissing {
		if g.to == g.from {
			c.remove(i)
			return
		}
		g.to--
	}
	if g.requests > 0 && g.requests < maxRequests {
		g.due = min(g.due, now+earlyRetryDelay)
	}
}

func (c *Chain) remove(i int) {
	copy(c.gaps[i:], c.gaps[i+1:])
	c.gaps = c.gaps[:len(c.gaps)-1]
}

// giveUp counts the packets of a gap as lost. They stay marked as missing, so that a late
// arrival is recognised.
func (c *Chain) giveUp(i int) {
	for seq := c.gaps[i].from; ; seq++ {
		if c.state(seq) == seenMissing {
			c.Lost++
		}
		if seq == c.gaps[i].to {
			break
		}
	}
	c.remove(i)
}

// RequestDue calls ask for every gap that is due and abandons gaps that are too old. It returns the time at which it
// should be called again. reordering is how long a missing packet may still be on its way.
func (c *Chain) RequestDue(now, rtt, reordering int64, ask func(from uint16, mask uint32)) (next int64) {
	next = relay.Never
	for i := 0; i < len(c.gaps); {
		g := &c.gaps[i]
		if g.requests == 0 {
			g.due = max(g.due, g.noticed+reordering)
		}
		if now < g.due {
			next = min(next, g.due)
			i++
			continue
		}
		if g.requests >= maxRequests || c.maxRepairTime > 0 && now+rtt-g.noticed > c.maxRepairTime {
			c.giveUp(i)
			continue
		}
		c.request(g, ask)
		g.requests++
		g.due = now + rtt + rtt/8 + reordering + int64(10*time.Millisecond)
		if g.requests == maxRequests {
			g.due = now + rtt + repairDeadline
		}
		next = min(next, g.due)
		i++
	}
	return next
}

// request calls ask for the packets of a gap that have not arrived.
func (c *Chain) request(g *gap, ask func(from uint16, mask uint32)) {
	from, mask := g.from, uint32(0)
	for seq := g.from; ; seq++ {
		if seq-from == 32 {
			if mask != 0 {
				ask(from, mask)
			}
			from, mask = seq, 0
		}
		if c.state(seq) != seenReceived {
			mask |= 1 << (seq - from)
		}
		if seq == g.to {
			break
		}
	}
	ask(from, mask)
}

// GaveUp reports whether a packet is missing and no longer being requested.
func (c *Chain) GaveUp(seq uint16) bool {
	return c.state(seq) != seenReceived && c.gapWith(seq) < 0
}

// Has reports whether a packet has arrived.
func (c *Chain) Has(seq uint16) bool { return c.state(seq) == seenReceived }
