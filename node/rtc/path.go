package rtc

import (
	"encoding/binary"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/bwe"
	"maille/relay/leaky"
	"maille/relay/rewrite"
)

const (
	// packetOverhead is the size of the RTP header and extensions, the SRTP tag, and the UDP and IP headers, in bytes.
	packetOverhead = 66
	// replayBurst is how many bytes of buffered packets may be replayed in one burst. At 5 Mbit/s that takes a sixth of
	// a second, so it adds little latency to live media.
	replayBurst = 100_000
	replayRate  = 200_000 // bytes per second
	smallReplay = 15_000  // bytes; about one keyframe of the lowest layer
	// maxRenumberings limits how often renumber may advance the sequence number. Once is enough unless several reports
	// were in flight at the same time.
	maxRenumberings = 8
)

// pathToClient estimates the bandwidth to a client and allocates it among the client's videos.
type pathToClient struct {
	peer *Peer

	next         atomic.Uint32 // transport-wide sequence number
	renumberings int           // how many more times renumber may advance next
	bytes        atomic.Uint64 // bytes sent in video packets and in packets with transport-cc
	sender       atomic.Pointer[bwe.Sender]
	pacer        pacer
	redundant    copyQueue
	short        atomic.Bool   // some video is sent at a lower quality than the client requested
	oneVideo     atomic.Bool   // the client watches a single video
	dirty        atomic.Bool   // something changed since the last allocation
	copies       atomic.Int32  // see bwe.Sender.Copies; 0 before the first report
	protect      atomic.Bool   // the path is lossy and has spare bandwidth; see protectFrame
	limit        atomic.Uint64 // simulated bandwidth cap; see Peer.Limit
	subscribed   atomic.Uint32 // number of subscriptions created so far

	replayMu sync.Mutex   // guards replays
	replays  leaky.Bucket // bytes replayed recently; see allowReplay

	mu          sync.Mutex // guards the fields below and *sender, except its History; taken before Subscriber.mu
	checkpoint  bwe.Checkpoint
	allocator   allocate.Allocator
	tracks      []allocate.Track
	out         []allocate.Choice
	uncongested bool    // no congestion so far
	budget      float64 // budget of the last allocation, at allocatedAt
	spent       float64 // the allocated part of budget
	missing     float64 // shortfall relative to the requested layers
	allocatedAt int64
	rate        float64 // recent send rate in bytes per second
	counted     uint64  // value of bytes at countedAt
	countedAt   int64
}

// allowReplay reports whether a replay of the given number of bytes is allowed, and if so counts it. The burst limit
// depends on the replay:
//
//   - up to smallReplay bytes: twice replayBurst
//   - the track's smallest available layer: replayBurst, or unlimited if nothing else was replayed recently
//   - a larger layer: half of replayBurst
//
// Nothing is replayed while a previously congested link is short of bandwidth. A new link is assumed to be uncongested.
func (c *pathToClient) allowReplay(bytes float64, smallest bool, now int64) bool {
	if bytes == 0 || c.short.Load() && c.pacer.rate.Load() > 0 {
		return false
	}
	c.replayMu.Lock()
	defer c.replayMu.Unlock()
	maxBytes := float64(replayBurst)
	switch {
	case bytes <= smallReplay:
		maxBytes *= 2
	case !smallest:
		maxBytes /= 2
	case c.replays.Level(now, replayRate) == 0:
		maxBytes = bytes
	}
	return c.replays.Take(bytes, now, replayRate, maxBytes)
}

// updateRate updates the send rate, averaged over one second. The caller holds mu.
func (c *pathToClient) updateRate(now int64) {
	bytes := c.bytes.Load()
	if elapsed := float64(now-c.countedAt) / 1e9; c.countedAt != 0 && elapsed > 0 {
		c.rate += (float64(bytes-c.counted)/elapsed - c.rate) * min(elapsed, 1)
	}
	c.counted, c.countedAt = bytes, now
}

// start starts bandwidth estimation with the first video. reports is true if the client sends transport-cc feedback.
func (c *pathToClient) start(reports bool) {
	if c.sender.Load() == nil {
		c.sender.CompareAndSwap(nil, bwe.NewSender())
	}
	if !reports {
		c.mu.Lock()
		c.sender.Load().Blind()
		c.mu.Unlock()
	}
}

// countSent records an outgoing packet and its transport-wide sequence number. The caller holds mu.
func (s *Subscriber) countSent(b *binding, payload int, probe bool) {
	c, size := &s.peer.path, payload+packetOverhead
	numbered := b.ids.TransportCC != 0
	if numbered || s.down.Kind == relay.Video {
		c.bytes.Add(uint64(size))
	}
	if sender := c.sender.Load(); numbered && sender != nil {
		s.peer.media.Number(&sender.History, s.state().writer.header.TransportCC, size, probe)
		s.checkDecoding(b, &s.state().writer.header)
	}
}

// transportFeedback handles a transport-cc report, which lists the packets that arrived and their arrival times.
func (c *pathToClient) transportFeedback(report []byte) {
	p := c.peer
	now := p.engine.now()
	sender := c.sender.Load()
	if sender == nil || c.renumber(report) {
		return
	}
	var changed, climbing bool
	locked(&c.mu, func() {
		if err := sender.Feedback(now, report); err != nil {
			p.log.Debug("feedback", "err", err)
		}
		budget := c.allowed(sender, now)
		c.pacer.set(sender.Pace(now))
		changed = budget < c.spent || c.missing > 0 && budget > 1.05*c.budget
		climbing = sender.Climbing(now)
		c.copies.Store(int32(sender.Copies()))
		c.protect.Store(sender.Lossy() && c.missing == 0 && c.rate < budget)
		if p.engine.shedding() {
			c.copies.Store(1)
			c.protect.Store(false)
		}
	})
	if changed {
		c.allocate(now)
	}
	if climbing {
		c.startProbe(now)
	}
}

// renumber advances the transport-wide sequence number past the numbers in a report. A client that migrated from
// another node remembers that node's sequence numbers. While ours are lower, each report spans from our numbers up to
// the old ones, and marks all our packets in flight as lost. renumber returns true if the report covers numbers that
// this node never sent, in which case the report must be ignored. It must not be called concurrently.
func (c *pathToClient) renumber(report []byte) bool {
	const fields = 4 // base sequence number and count
	if c.renumberings == 0 || len(report) < fields {
		return false
	}
	last := binary.BigEndian.Uint16(report) + binary.BigEndian.Uint16(report[2:]) - 1
	for {
		now := c.next.Load()
		ahead := int16(last - uint16(now))
		if ahead <= 0 {
			return false
		}
		if c.next.CompareAndSwap(now, now+uint32(ahead)) {
			c.renumberings--
			return true
		}
	}
}

// reportedLoss handles a receiver report about a video, for a client that sends no transport-cc feedback.
func (c *pathToClient) reportedLoss(s *Subscriber, b *binding, before, r ReceiverReport) {
	sender := c.sender.Load()
	if sender == nil || before.At == 0 || b.ids.TransportCC != 0 || s.down.Kind != relay.Video {
		return
	}
	expected := int(int32(r.Highest - before.Highest))
	c.mu.Lock()
	defer c.mu.Unlock()
	sender.Lost(r.At, expected, expected*int(r.Fraction)/256, c.rate)
	c.dirty.Store(true)
}

// reportedEstimate handles a REMB estimate, in bytes per second, from a client that sends no transport-cc feedback.
func (c *pathToClient) reportedEstimate(b *binding, estimate float64) {
	now := c.peer.engine.now()
	sender := c.sender.Load()
	if sender == nil || b.ids.TransportCC != 0 {
		return
	}
	var less bool
	locked(&c.mu, func() {
		sender.Remb(now, estimate, c.rate)
		less = c.allowed(sender, now) < c.spent
	})
	c.dirty.Store(true)
	if less {
		c.allocate(now)
	}
}

// Limit caps the video bitrate to the client, in bytes per second, to simulate limited bandwidth (LiveKit's
// SimulateScenario.subscriber_bandwidth). A value of 0 removes the cap.
func (p *Peer) Limit(bytesPerSecond uint64) {
	p.path.limit.Store(bytesPerSecond)
	p.path.dirty.Store(true)
}

// allowed returns the current video budget in bytes per second. The caller holds mu.
func (c *pathToClient) allowed(sender *bwe.Sender, now int64) float64 {
	budget := sender.Budget(now)
	if limit := c.limit.Load(); limit > 0 {
		budget = min(budget, float64(limit))
	}
	return budget
}

type Bandwidth struct {
	// Estimate is the bandwidth available for video, in bytes per second including all headers. It is 0 if unknown or
	// unlimited.
	Estimate float64
	// Short is true while any video is paused for lack of bandwidth, or is sent at a lower layer than requested.
	Short bool
}

// Bandwidth returns the bandwidth estimate for the client. It is zero for peers that send no media.
func (p *Peer) Bandwidth() (b Bandwidth) {
	c := &p.path
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.budget == 0 {
		return b // no allocation yet
	}
	if now := c.allowed(c.sender.Load(), p.engine.now()); !math.IsInf(now, 1) {
		b.Estimate = now
	}
	b.Short = c.missing > 0
	return b
}

const (
	// probeTick is the interval between the bursts of a probe.
	probeTick = 5 * time.Millisecond
	// probePadding is the maximum padding in one RTP packet (RFC 3550 section 5.1).
	probePadding = 255
	// probeBurst limits the packets per tick.
	probeBurst = 64
)

// startProbe probes for more bandwidth if the allocation has a shortfall.
func (c *pathToClient) startProbe(now int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.missing == 0 || c.limit.Load() > 0 {
		return
	}
	sender := c.sender.Load()
	padder, later := c.padder(now)
	if padder == nil || c.peer.engine.shedding() {
		if !later {
			sender.Assume(now, c.missing)
		}
		return
	}
	rate, start := sender.Probe(now, c.missing)
	c.pacer.set(sender.Pace(now))
	if start {
		c.peer.run(func() { c.probe(sender, padder, rate) })
		return
	}
	for range sender.Scout(now, c.missing) {
		padder.sendPadding()
	}
}

// padder returns a subscription whose section can carry padding. later is true if one will become available once the
// client has applied the SDP answer.
func (c *pathToClient) padder(now int64) (ready *Subscriber, later bool) {
	p := c.peer
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.down.subs {
		if b := s.bound.Load(); b == nil || b.rtx == 0 || b.ids.TransportCC == 0 || s.down.Kind != relay.Video {
			continue
		}
		if now >= s.wait.until {
			return s, false
		}
		later = true
	}
	return nil, later
}

func (c *pathToClient) probe(sender *bwe.Sender, s *Subscriber, rate float64) {
	p := c.peer
	tick := time.NewTicker(probeTick)
	defer tick.Stop()
	start, sent := p.engine.now(), c.bytes.Load()
	for {
		select {
		case <-p.done:
			return
		case <-tick.C:
		}
		elapsed := p.engine.now() - start
		c.mu.Lock()
		on := sender.Probing()
		c.mu.Unlock()
		if !on || elapsed > int64(bwe.ProbeFor) {
			return
		}
		due := uint64(rate * float64(elapsed) / 1e9)
		for range probeBurst {
			if c.bytes.Load()-sent >= due || !s.sendPadding() {
				break
			}
		}
	}
}

// sendPadding sends a padding packet on the RTX stream, so that the video's sequence numbers are unaffected.
func (s *Subscriber) sendPadding() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.bound.Load()
	if b == nil || b.rtx == 0 || s.ended {
		return false
	}
	return s.write(&paced{b: b, out: rewrite.Out{Timestamp: s.state().writer.header.Timestamp}, retransmit: true, padding: probePadding})
}
