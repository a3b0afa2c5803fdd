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
	// packetOverhead in bytes: RTP and its extensions, encryption, UDP and IP.
	packetOverhead = 66
	// replayBurst in bytes of past packets, on 5 Mbit/s a sixth of a second, delays running media little.
	replayBurst = 100_000
	replayRate  = 200_000 // bytes per second
	smallReplay = 15_000  // bytes, about a keyframe of the lowest layer
	// maxRenumberings: once is enough, unless several reports were on their way together.
	maxRenumberings = 8
)

// pathToClient estimates what the path to a client carries, and divides that among its videos.
type pathToClient struct {
	next         atomic.Uint32 // transport-wide sequence number
	renumberings int           // how often renumber may still move next
	bytes        atomic.Uint64 // sent with such a number, and all of video
	sender       atomic.Pointer[bwe.Sender]
	pacer        pacer
	short        atomic.Bool   // some video gets less than was asked for
	dirty        atomic.Bool   // something changed since bandwidth was divided
	copies       atomic.Int32  // see bwe.Sender.Copies; 0 before the first report
	protect      atomic.Bool   // the path is lossy and has bandwidth to spare, see protectFrame
	limit        atomic.Uint64 // see Peer.Limit
	subscribed   atomic.Uint64 // subscriptions so far

	replayMu sync.Mutex   // guards replays
	replays  leaky.Bucket // bytes, see allowReplay

	mu        sync.Mutex // guards all below, and what sender points to but its history; taken before Subscriber.mu
	allocator allocate.Allocator
	tracks    []allocate.Track
	out       []allocate.Choice
	wide      bool    // never found too narrow
	budget    float64 // divided last, at dividedAt
	spent     float64 // of it
	missing   float64 // for what was asked for
	dividedAt int64
	rate      float64 // bytes per second sent of late
	counted   uint64  // of bytes, at countedAt
	countedAt int64
}

// allowReplay counts bytes of past packets. They may take replayBurst if they are all that can be shown of a
// track, and more if nothing else was replayed of late, but half of it where smaller ones would do. Those that
// are smaller than a keyframe may take twice as much. None pass while a path that was found too narrow is short
// of bandwidth. A new path is taken for a wide one.
func (c *pathToClient) allowReplay(bytes float64, smallest bool, now int64) bool {
	if bytes == 0 || c.short.Load() && c.pacer.rate.Load() > 0 {
		return false
	}
	c.replayMu.Lock()
	defer c.replayMu.Unlock()
	most := float64(replayBurst)
	switch {
	case bytes <= smallReplay:
		most *= 2
	case !smallest:
		most /= 2
	case c.replays.Level(now, replayRate) == 0:
		most = bytes
	}
	return c.replays.Take(bytes, now, replayRate, most)
}

// updateRate averages the rate that is sent over a second; the caller holds mu.
func (c *pathToClient) updateRate(now int64) {
	bytes := c.bytes.Load()
	if passed := float64(now-c.countedAt) / 1e9; c.countedAt != 0 && passed > 0 {
		c.rate += (float64(bytes-c.counted)/passed - c.rate) * min(passed, 1)
	}
	c.counted, c.countedAt = bytes, now
}

// begin starts the estimate with the first video; reports: the client reports which packets arrive.
func (c *pathToClient) begin(reports bool) {
	if c.sender.Load() == nil {
		c.sender.CompareAndSwap(nil, bwe.NewSender())
	}
	if !reports {
		c.mu.Lock()
		c.sender.Load().Blind()
		c.mu.Unlock()
	}
}

// countSent counts a packet that is about to leave, with its number; the caller holds mu.
func (s *Subscriber) countSent(b *binding, payload int, probe bool) {
	c, size := &s.peer.path, payload+packetOverhead
	numbered := b.ids.TransportCC != 0
	if numbered || s.down.Kind == relay.Video {
		c.bytes.Add(uint64(size))
	}
	if sender := c.sender.Load(); numbered && sender != nil {
		s.peer.media.Number(&sender.History, s.state().writer.header.TransportCC, size, probe)
	}
}

// transportFeedback takes a report of which packets arrived, and when.
func (p *Peer) transportFeedback(report []byte) {
	c, now := &p.path, p.engine.now()
	sender := c.sender.Load()
	if sender == nil || c.renumber(report) {
		return
	}
	c.mu.Lock()
	if err := sender.Feedback(now, report); err != nil {
		p.log.Debug("feedback", "err", err)
	}
	budget := c.allowed(sender, now)
	c.pacer.set(sender.Pace(now))
	changed := budget < c.spent || c.missing > 0 && budget > 1.05*c.budget
	climbing := sender.Climbing(now)
	c.copies.Store(int32(sender.Copies()))
	c.protect.Store(sender.Lossy() && c.missing == 0 && c.rate < budget)
	c.mu.Unlock()
	if changed {
		p.allocate(now)
	}
	if climbing {
		p.startProbe(now)
	}
}

// renumber moves the transport-wide sequence number behind those that a report names. A client that
// comes from another node knows that node's numbers. While ours are lower, each of its reports
// reaches from ours up to those, and calls all of ours lost that are still on their way. renumber is
// true for a report of numbers that were never sent, which is of no use. One goroutine at a time
// calls it.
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

// reportedLoss takes a receiver report about a video of a client without transportFeedback.
func (p *Peer) reportedLoss(s *Subscriber, b *binding, before, r *ReceiverReport) {
	c := &p.path
	sender := c.sender.Load()
	if sender == nil || before == nil || b.ids.TransportCC != 0 || s.down.Kind != relay.Video {
		return
	}
	expected := int(int32(r.Highest - before.Highest))
	c.mu.Lock()
	defer c.mu.Unlock()
	sender.Lost(r.At, expected, expected*int(r.Fraction)/256, c.rate)
	c.dirty.Store(true)
}

// reportedEstimate takes the estimate of a client without transportFeedback, in bytes per second.
func (p *Peer) reportedEstimate(b *binding, estimate float64) {
	c, now := &p.path, p.engine.now()
	sender := c.sender.Load()
	if sender == nil || b.ids.TransportCC != 0 {
		return
	}
	c.mu.Lock()
	sender.Remb(now, estimate, c.rate)
	less := c.allowed(sender, now) < c.spent
	c.mu.Unlock()
	c.dirty.Store(true)
	if less {
		p.allocate(now)
	}
}

// Limit caps the client's video in bytes per second, 0 for not, to rehearse a narrow path (LiveKit's
// SimulateScenario.subscriber_bandwidth).
func (p *Peer) Limit(bytesPerSecond uint64) {
	p.path.limit.Store(bytesPerSecond)
	p.path.dirty.Store(true)
}

// allowed is what may be sent of video now, in bytes per second; the caller holds mu.
func (c *pathToClient) allowed(sender *bwe.Sender, now int64) float64 {
	budget := sender.Budget(now)
	if limit := c.limit.Load(); limit > 0 {
		budget = min(budget, float64(limit))
	}
	return budget
}

type Bandwidth struct {
	// Estimate in bytes per second of video with all headers; 0 if unknown or without limit.
	Estimate float64
	// Short is set while some video is held back, or sent in less than was asked for.
	Short bool
}

// Bandwidth returns what this peer's client can be sent; it is zero for peers that send nothing.
func (p *Peer) Bandwidth() (b Bandwidth) {
	c := &p.path
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.budget == 0 {
		return b // not divided yet
	}
	if now := c.allowed(c.sender.Load(), p.engine.now()); !math.IsInf(now, 1) {
		b.Estimate = now
	}
	b.Short = c.missing > 0
	return b
}

const (
	// probeTick spaces the packets of a probe.
	probeTick = 5 * time.Millisecond
	// probePadding is the most that one packet of padding holds (RFC 3550 section 5.1).
	probePadding = 255
	// probeBurst bounds the packets of one tick.
	probeBurst = 64
)

// startProbe probes whether the path carries what is missing, if anything is.
func (p *Peer) startProbe(now int64) {
	c := &p.path
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.missing == 0 || c.limit.Load() > 0 {
		return
	}
	sender := c.sender.Load()
	padder, later := p.padder(now)
	if padder == nil {
		if !later {
			sender.Assume(now, c.missing)
		}
		return
	}
	rate, start := sender.Probe(now, c.missing)
	c.pacer.set(sender.Pace(now))
	if start {
		p.run(func() { p.probe(sender, padder, rate) })
		return
	}
	for range sender.Scout(now, c.missing) {
		padder.fill()
	}
}

// padder is a subscription whose section takes padding; later if the client has yet to apply its answer.
func (p *Peer) padder(now int64) (ready *Subscriber, later bool) {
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

func (p *Peer) probe(sender *bwe.Sender, s *Subscriber, rate float64) {
	c := &p.path
	tick := time.NewTicker(probeTick)
	defer tick.Stop()
	began, sent := p.engine.now(), c.bytes.Load()
	for {
		select {
		case <-p.done:
			return
		case <-tick.C:
		}
		passed := p.engine.now() - began
		c.mu.Lock()
		on := sender.Probing()
		c.mu.Unlock()
		if !on || passed > int64(bwe.ProbeFor) {
			return
		}
		due := uint64(rate * float64(passed) / 1e9)
		for range probeBurst {
			if c.bytes.Load()-sent >= due || !s.fill() {
				break
			}
		}
	}
}

// fill sends padding on the retransmission stream, whose numbers do not disturb the pictures.
func (s *Subscriber) fill() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.bound.Load()
	if b == nil || b.rtx == 0 || s.ended {
		return false
	}
	return s.write(&paced{b: b, out: rewrite.Out{Timestamp: s.state().writer.header.Timestamp}, again: true, padding: probePadding})
}
