package link

import (
	"time"

	"maille/relay"
	"maille/relay/link/fec"
	"maille/relay/link/path"
	"maille/relay/wire"
)

// bundler is the state of the goroutine that packs queued packets into datagrams and sends them.
type bundler struct {
	s             *Session
	leftover      entry // repair or video packet that did not fit into the last bundle; p is nil if none
	leftoverAudio entry // like leftover, but for audio
	// secondHalf is the unsent second half of a split packet. It points into secondHalfPacket, which is nil if no half
	// is pending.
	secondHalf       wire.Frame
	secondHalfPacket *relay.Packet
	secondHalfLane   int
	limiter          path.Limiter // enforces the link's rate limit
	pace             path.Limiter
	pacedAt          int64 // when pace was last updated
	copies           audioCopies
	coalescer        coalescer
	// coalescing is set while the step method is waiting for more audio packets to batch.
	coalescing bool
	now        int64 // time of the current step
}

// bundle sends queued packets until the session ends, packing them into as few datagrams as possible. It never waits
// for more packets to fill a datagram, except when the audio packet rate is high (see coalescer).
func (s *Session) bundle() {
	b := &bundler{s: s}
	defer b.release()
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.queue.ready:
		case <-timer.C:
		}
		for s.ctx.Err() == nil {
			now := relay.Now()
			wait, more := b.step(now)
			extraWait := b.sendRedundancy(now)
			if more || extraWait == 0 {
				continue
			}
			s.lanes.turn.endBatch()
			timer.Reset(min(wait, extraWait))
			break
		}
	}
}

// sendRedundancy sends the tail loss probes and parity that are due, and returns how long to wait before the next call.
func (b *bundler) sendRedundancy(now int64) time.Duration {
	wait := idleWait
	for i := range b.s.lanes.open {
		if l := b.s.lanes.open[i].Load(); l != nil {
			wait = min(wait, l.sendTailProbe(now), b.sendParity(l, now))
		}
	}
	return wait
}

// idleWait is how long the bundler sleeps when it has nothing to do until a new packet is queued.
const idleWait = time.Hour

const (
	// blockedWait is the retry interval for audio or parity that QUIC cannot accept yet.
	blockedWait = 2 * time.Millisecond
	// Audio that has waited for maxAudioWait is dropped: it would miss the playout buffer of
	// any client.
	maxAudioWait = int64(200 * time.Millisecond)
)

// step sends one datagram if possible. Otherwise it returns how long to wait.
func (b *bundler) step(now int64) (wait time.Duration, more bool) {
	s := b.s
	b.now = now
	pending := b.hasPending()
	if !pending {
		wait = b.coalesceWait(now)
	}
	b.coalescing = wait > 0
	if b.coalescing {
		return wait, false
	}
	held, audio, via := b.heldFor(now), b.nextAudio(), s.lanes.primary()
	if audio.p != nil {
		via = s.lanes.route(audio.out, now)
	} else if pending && held == 0 {
		via = b.nextLane(now)
	}
	if held == 0 && !via.acceptsVideo() {
		held = roomPollInterval
	}
	switch {
	case audio.p != nil && !via.acceptsAudio():
		return b.keepAudio(audio, now)
	case audio.p == nil && !pending:
		return idleWait, false
	case audio.p == nil && held > 0:
		return max(time.Duration(held), time.Millisecond), false
	}
	limit, withParity := b.maxDatagram(via), via.hasParity()
	if withParity {
		limit -= fec.Overhead
	}
	bundle := wire.NewBundle(newDatagram(), wire.TypeMedia, limit)
	b.copies.adapt(s.sent.Loss())
	b.addAudio(&bundle, audio, via, now)
	if via.port != ownPort && b.copies.beforeVideo(now, bundle.Frames() > 0) {
		b.addAudioCopies(&bundle, via, now)
	}
	audioFrames := bundle.Frames()
	if held == 0 {
		b.fill(&bundle, via, now)
	}
	audioOnly := bundle.Frames() == audioFrames
	if bundle.Frames() == 0 {
		freeDatagram(bundle.Seal(0))
		return blockedWait, false // the packets were too old, or their lane has just changed
	}
	if via.port != ownPort {
		b.addAudioCopies(&bundle, via, now)
	}
	b.copies.datagrams++
	if withParity {
		via.protect(&bundle, !audioOnly, now)
	} else if worthPadding(bundle.Len(), via.lastSize, limit) && s.sent.Loss() < padBelowLoss && b.hasPending() {
		bundle.Pad(via.lastSize)
	}
	via.lastSize = bundle.Len()
	b.send(&bundle, via, now)
	return 0, true
}

// nextLane returns the lane of the next repair or video packet.
func (b *bundler) nextLane(now int64) *lane {
	if b.secondHalfPacket != nil {
		return b.s.lanes.get(b.secondHalfLane)
	}
	b.leftover = b.next(now)
	if b.leftover.p == nil {
		return b.s.lanes.primary()
	}
	return b.s.lanes.route(b.leftover.out, now)
}

// maxDatagram returns the size of the largest datagram that may be sent.
func (b *bundler) maxDatagram(via *lane) int {
	return min(b.s.sent.SteadySize(), via.conn.DatagramSize())
}

// If another datagram follows immediately, a datagram is padded by up to maxPadding bytes (2%) to match the size of the
// previous one, because the kernel can send equal-sized datagrams in a single system call (UDP_SEGMENT). When loss
// exceeds padBelowLoss, that bandwidth is needed for repairs instead.
const (
	maxPadding   = 24
	padBelowLoss = 0.02
)

// worthPadding reports whether a datagram should be padded to the size of the previous one. The previous size can
// exceed the limit if the datagram size has just been reduced.
func worthPadding(size, last, limit int) bool { return last-size <= maxPadding && last <= limit }

// hasPending reports whether another repair or video packet is ready to be sent.
func (b *bundler) hasPending() bool {
	return b.leftover.p != nil || b.secondHalfPacket != nil || b.s.queue.waiting()
}

// keepAudio holds an audio packet until QUIC accepts it, or drops it if it has waited too long.
func (b *bundler) keepAudio(audio entry, now int64) (wait time.Duration, more bool) {
	if now-audio.at > maxAudioWait {
		audio.out.drop(audio, relay.DropSend)
		return 0, true
	}
	b.leftoverAudio = audio
	return blockedWait, false
}

func (b *bundler) nextAudio() entry {
	if e := b.leftoverAudio; e.p != nil {
		b.leftoverAudio = entry{}
		return e
	}
	e, _ := b.s.queue.popAudio()
	return e
}

// addAudio adds e and further audio packets to the bundle, until one does not fit or belongs to another lane.
func (b *bundler) addAudio(bundle *wire.Bundle, e entry, via *lane, now int64) {
	for ; e.p != nil && b.s.lanes.route(e.out, now) == via; e = b.nextAudio() {
		if !b.add(bundle, e, via) {
			b.coalescer.perDatagram = bundle.Frames()
			break
		}
	}
	b.leftoverAudio = e
}

// fill adds repair and video packets to the bundle, until one does not fit or belongs to another lane.
func (b *bundler) fill(bundle *wire.Bundle, via *lane, now int64) {
	if b.secondHalfPacket != nil {
		if b.s.lanes.get(b.secondHalfLane) != via || !bundle.Add(&b.secondHalf) {
			return
		}
		b.endSecondHalf()
	}
	for b.secondHalfPacket == nil && !bundle.Full() {
		e := b.next(now)
		if e.p == nil {
			return
		}
		if b.s.lanes.route(e.out, now) != via || !b.add(bundle, e, via) {
			b.leftover = e
			return
		}
	}
}

// next returns the next repair or video packet, or an entry with a nil p if there is none.
func (b *bundler) next(now int64) entry {
	if e := b.leftover; e.p != nil {
		b.leftover = entry{}
		return e
	}
	e, ok := b.s.queue.pop(now, func(e entry) { e.out.drop(e, relay.DropQueueFull) })
	if ok && !e.replayed {
		b.s.shedding.longestWait.Store(max(b.s.shedding.longestWait.Load(), now-e.at))
	}
	return e
}

// add adds a packet to the bundle and releases the packet. A packet that is too large for any datagram is split, and
// only its first half is added. add returns false if the packet does not fit into this bundle.
func (b *bundler) add(bundle *wire.Bundle, e entry, via *lane) bool {
	var f wire.Frame
	f.From(e.p, e.out.handle)
	f.Omitted = e.out.omittedBefore(e.p)
	f.Prev, f.HasPrev = e.prev, e.hasPrev
	if bundle.Left() < f.Size(false)+maxChainFields && bundle.Frames() > 0 {
		return false
	}
	if !e.repair {
		e.out.sentAt = b.now
		f.Prev, f.HasPrev, f.HasSSRC = e.out.noteSent(e.p)
		if e.out.track.Kind() == relay.Video {
			via.noteTail(&f, b.now)
		}
	}
	if f.HasSSRC && !bundle.Holds(&f) {
		f.HasSSRC = !e.out.deferSSRC(e.p.Encoding) // avoids a split
	}
	if bundle.Holds(&f) {
		if !bundle.Add(&f) {
			return false
		}
		if !e.repair && e.out.track.Kind() == relay.Audio {
			b.copies.add(e, f.Prev, f.HasPrev, b.now)
			b.coalescer.noteSent(b.now)
		}
		e.out.countSent(e)
		e.p.Release()
		return true
	}
	first, second := f.Split()
	if !bundle.Add(&first) {
		return false
	}
	e.out.countSent(e)
	b.secondHalf, b.secondHalfPacket, b.secondHalfLane = second, e.p, e.out.lane
	return true
}

// maxChainFields is the maximum number of bytes that Prev and SSRC add to a frame.
const maxChainFields = 2 + 4

func (o *outStream) countSent(e entry) {
	if e.repair {
		o.s.counters.resentBytes.Add(uint64(len(e.p.Payload)))
		return
	}
	o.packets.Add(1)
	o.bytes.Add(uint64(len(e.p.Payload)))
}

func (b *bundler) endSecondHalf() {
	b.secondHalfPacket.Release()
	b.secondHalf, b.secondHalfPacket = wire.Frame{}, nil
}

func (b *bundler) release() {
	b.copies.waiting.release()
	for _, p := range []*relay.Packet{b.leftover.p, b.leftoverAudio.p, b.secondHalfPacket} {
		if p != nil {
			p.Release()
		}
	}
}

func (b *bundler) send(bundle *wire.Bundle, via *lane, now int64) {
	s := b.s
	size := bundle.Len() + path.Overhead
	s.delay.measureWithMedia(size, now)
	d := bundle.Seal(s.sent.NoteSent(size, via.index, !via.conn.WindowOpen(), now))
	s.counters.sent.packets.Add(uint64(bundle.Frames()))
	b.transmit(d, via, now)
}

// transmit sends a datagram allocated by newDatagram, and charges it to the rate limit and the pacer.
func (b *bundler) transmit(d []byte, via *lane, now int64) {
	s, size := b.s, len(d)+path.Overhead
	if b.limiter.Limits() {
		b.limiter.Take(size, now)
	}
	b.pace.Take(size, now)
	s.lanes.turn.noteSent()
	s.counters.sent.datagrams.Add(1)
	s.counters.sent.bytes.Add(uint64(len(d)))
	if !via.trySend(d) {
		s.counters.drops.Add(relay.DropSend)
	}
}
