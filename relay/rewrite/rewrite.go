// Package rewrite numbers the packets of a track for one subscriber. Sequence numbers have no gaps
// where packets were dropped on purpose. Timestamps, and the picture IDs of VP8 and VP9, continue
// across a change of encoding. Lost packets keep their numbers, so that they can be sent when they
// arrive late, and NACKs can be mapped to packets of the publisher.
package rewrite

import (
	"math/bits"

	"maille/relay"
	"maille/relay/codec"
)

const (
	// A packet up to behind numbers before the newest one is late. Further back, the publisher has
	// restarted the stream. It is twice the number of packets that a track stores.
	behind = 2048

	// MaxResends limits the retransmissions of one packet. A client that needs more has a path that
	// cannot carry it, or sends NACKs to waste the node's bandwidth.
	MaxResends = 3
)

// Config configures a rewriter.
type Config struct {
	Codec codec.Codec
	// Seq is the first sequence number. It should be 1 to 32767, so that a receiver that misses the
	// first packets determines the right rollover counter of SRTP (RFC 3711 section 3.3.1).
	Seq uint16
	// Timestamp is the first timestamp. It should be random (RFC 3550 section 5.1).
	Timestamp uint32
	// History is for how many packets a NACK can be answered, rounded up to a power of two, at
	// most 32768. 0 means 512, which is two to three seconds of 720p.
	History int
}

// Out has the numbers with which a packet is sent.
type Out struct {
	Seq       uint16
	Timestamp uint32
	Picture   uint16 // VP8 and VP9 picture ID
	TL0       uint8  // VP8 and VP9 TL0PICIDX
}

// Rewriter numbers the packets of one track for one subscriber. It is not safe for concurrent use.
type Rewriter struct {
	sent history
	time timeline

	codec     codec.Codec
	started   bool
	switching bool // the next packet of encoding begins a new epoch
	encoding  uint8
	ssrc      uint32
	newest    uint16 // newest sequence number of the publisher, sent or not
	picture   pictures
}

// New returns a rewriter.
func New(c Config) *Rewriter {
	if c.History == 0 {
		c.History = 512
	}
	size := 1 << bits.Len(uint(min(max(c.History, 2), 1<<15)-1))
	r := &Rewriter{codec: c.Codec, sent: history{size: uint16(size), last: c.Seq - 1}}
	r.time = timeline{rate: c.Codec.ClockRate(), first: c.Timestamp}
	r.picture = pictures{codec: c.Codec}
	return r
}

// Switch starts a new epoch with the next packet of an encoding: its numbers follow the last ones
// that were sent. Call it before Next of the keyframe that begins another encoding, and after a
// pause of the same one.
func (r *Rewriter) Switch(encoding uint8) {
	r.encoding, r.switching = encoding, true
}

// Recode is for a track that continues with another codec. Numbers and timestamps follow the last
// ones that were sent. Earlier packets can no longer be retransmitted.
func (r *Rewriter) Recode(c codec.Codec) {
	r.codec, r.picture = c, pictures{codec: c}
	r.sent.count = 0
	r.time.encoding = relay.MaxSpatial // none, because the next timestamps are unrelated to earlier ones
}

// Release frees the memory for retransmissions and clock pairs while no packets are sent. Numbers and
// timestamps continue with the next packet, which allocates that memory again.
func (r *Rewriter) Release() { r.sent.entries, r.sent.count, r.time.clocks = nil, 0, nil }

// Next returns the numbers for a packet. It returns false if the packet must not be sent: it is of
// another encoding, older than the epoch, already sent or empty. For an empty one, call Skip.
func (r *Rewriter) Next(p *relay.Packet) (Out, bool) {
	if len(p.Payload) == 0 {
		return Out{}, false
	}
	switch r.order(p) {
	case begins:
		r.begin(p)
	case late:
		return r.fill(p)
	}
	o := Out{Timestamp: r.time.stamp(p)}
	o.Picture, o.TL0 = r.picture.pass(p)
	o.Seq = r.sent.add(entry{origin: p.Seq, encoding: p.Encoding, epoch: r.time.epoch, state: sent, picture: o.Picture, tl0: o.TL0})
	return o, true
}

// Skip is for a packet that is dropped on purpose, so that the next one follows without a gap. If
// the packet is late, there is already a gap for it. Then Skip returns true and the numbers for a
// packet that has only padding, so that the receiver sends no more NACKs.
func (r *Rewriter) Skip(p *relay.Packet) (Out, bool) {
	switch r.order(p) {
	case late:
		at, e := r.sent.find(p.Encoding, p.Seq)
		if e == nil || e.state != reserved {
			return Out{}, false
		}
		e.state = unused
		return Out{Seq: at, Timestamp: r.time.latest}, true
	case follows:
		r.picture.skip(p)
	}
	return Out{}, false
}

// SkipOmitted is for a packet that says how many before it were omitted (relay.Packet.Omitted). If it is
// late, numbers were reserved for those, too, and no packet will fill them. SkipOmitted returns the first of
// n consecutive numbers for packets that have only padding.
func (r *Rewriter) SkipOmitted(p *relay.Packet) (first Out, n uint16) {
	if p.Omitted == 0 || p.Encoding != r.encoding || p.Seq == r.newest {
		return Out{}, 0
	}
	at, e := r.sent.find(p.Encoding, p.Seq-1)
	for e != nil && n < p.Omitted && e.state == reserved && e.origin == p.Seq-1-n {
		e.state = unused
		n++
		e = r.sent.at(at - n)
	}
	return Out{Seq: at + 1 - n, Timestamp: r.time.latest}, n
}

// Pad returns the numbers for a packet of the node itself, such as padding. now is the time in
// nanoseconds of the clock of relay.Packet.Arrived. Pad may be called before the first packet of
// the publisher, which then follows without a gap.
func (r *Rewriter) Pad(now int64) Out {
	if !r.started {
		r.time.idle(now)
	}
	return Out{Seq: r.sent.add(entry{state: unused}), Timestamp: r.time.latest}
}

// Started reports whether a packet of the publisher was sent.
func (r *Rewriter) Started() bool { return r.started }

type place uint8

const (
	follows place = iota // newer than all others of its epoch
	late                 // older than the newest one of its epoch, or of an older epoch
	begins               // the first of a new epoch
)

// order determines the place of a packet, and reserves numbers for packets missing before it.
func (r *Rewriter) order(p *relay.Packet) place {
	if !r.started || r.switching && p.Encoding == r.encoding {
		return begins
	}
	if p.Encoding != r.encoding || r.switching {
		return late
	}
	ahead := int16(p.Seq - r.newest)
	switch {
	case p.SSRC != r.ssrc || ahead < -behind:
		return begins
	case ahead <= 0:
		return late
	}
	missing := int(ahead) - 1
	omitted := min(missing, int(p.Omitted))
	r.reserve(missing - omitted)
	if omitted > 0 && missing == omitted {
		r.picture.omitted(p)
	}
	r.newest = p.Seq
	return follows
}

// reserve reserves numbers for packets that are missing after the newest one. If they are too
// many to be retransmitted, it leaves a gap of one number, by which the receiver detects the
// loss.
func (r *Rewriter) reserve(missing int) {
	if missing > int(r.sent.size)/2 {
		r.sent.add(entry{state: unused})
		return
	}
	picture, tl0 := r.picture.offsets()
	for i := range missing {
		r.sent.add(entry{
			origin: r.newest + 1 + uint16(i), encoding: r.encoding, epoch: r.time.epoch,
			state: reserved, picture: picture, tl0: tl0,
		})
	}
}

// begin starts a new epoch with p. Without a call of Switch, the publisher has restarted the
// stream. Then begin leaves a gap, because packets may be lost.
func (r *Rewriter) begin(p *relay.Packet) {
	if r.started && !r.switching {
		r.sent.add(entry{state: unused})
	}
	r.time.begin(p, r.started && p.Encoding == r.time.encoding && p.SSRC == r.ssrc)
	r.picture.begin(p)
	r.started, r.switching = true, false
	r.encoding, r.ssrc, r.newest = p.Encoding, p.SSRC, p.Seq
}

// fill returns the numbers that were reserved for a late packet.
func (r *Rewriter) fill(p *relay.Packet) (Out, bool) {
	at, e := r.sent.find(p.Encoding, p.Seq)
	if e == nil || e.state != reserved {
		return Out{}, false
	}
	return r.settle(at, e, p)
}

// settle marks a reserved number as sent, and returns the numbers for its packet.
func (r *Rewriter) settle(at uint16, e *entry, p *relay.Packet) (Out, bool) {
	timestamp, ok := r.time.old(e.epoch, p.Timestamp)
	if !ok {
		return Out{}, false
	}
	e.state = sent
	e.picture, e.tl0 = r.picture.late(p, e.picture, e.tl0)
	return Out{Seq: at, Timestamp: timestamp, Picture: e.picture, TL0: e.tl0}, true
}

// Origin returns the packet of the publisher that has a sequence number of the subscriber. It
// returns false if the number is too old, was used for padding or was never used.
func (r *Rewriter) Origin(seq uint16) (encoding uint8, origin uint16, ok bool) {
	e := r.sent.at(seq)
	if e == nil || e.state == unused {
		return 0, 0, false
	}
	return e.encoding, e.origin, true
}

// Again returns the numbers with which to send the packet p for a NACK of seq: the same as the
// first time, if there was one. It returns false after MaxResends retransmissions, or if p does
// not belong to seq.
func (r *Rewriter) Again(seq uint16, p *relay.Packet) (Out, bool) {
	e := r.sent.at(seq)
	if e == nil || e.state == unused || e.origin != p.Seq || e.encoding != p.Encoding || e.resent >= MaxResends {
		return Out{}, false
	}
	if e.state == reserved {
		return r.settle(seq, e, p)
	}
	timestamp, ok := r.time.old(e.epoch, p.Timestamp)
	if !ok {
		return Out{}, false
	}
	e.resent++
	return Out{Seq: seq, Timestamp: timestamp, Picture: e.picture, TL0: e.tl0}, true
}

// AppendPayload appends the payload of p to dst, with the picture IDs of o. It does not allocate
// if dst has the capacity.
func (r *Rewriter) AppendPayload(dst []byte, p *relay.Packet, o Out) []byte {
	at := len(dst)
	dst = append(dst, p.Payload...)
	r.picture.write(dst[at:], o)
	return dst
}

// Clock stores a clock pair of an encoding. With the pairs of two encodings, timestamps are exact
// after a switch between them.
func (r *Rewriter) Clock(c relay.Clock) { r.time.note(c) }

// MapClock returns the timestamp of a clock pair as the subscriber sees it, for a sender report. It
// returns false if the pair does not belong to the current encoding.
func (r *Rewriter) MapClock(c relay.Clock) (timestamp uint32, ok bool) {
	if !r.started || c.Spatial != r.time.encoding {
		return 0, false
	}
	return c.RTP + r.time.offset(), true
}
