// Package rewrite renumbers the packets of a track for one subscriber. Deliberately dropped packets leave no gaps in
// the sequence numbers. Timestamps and VP8 and VP9 picture IDs stay continuous across encoding switches. Lost packets
// keep their sequence numbers, so that they can be forwarded if they arrive late and NACKs can be mapped back to the
// publisher's packets.
//
// An epoch is a run of packets from one encoding. A new epoch starts at each switch, after a pause, and when the
// publisher restarts its stream.
package rewrite

import (
	"math/bits"

	"maille/relay"
	"maille/relay/codec"
)

const (
	// A packet that is up to reorderWindow sequence numbers behind the newest one is treated as late. A larger gap
	// means that the publisher has restarted the stream. The value is twice the number of packets that a track stores.
	reorderWindow = 2048

	// MaxResends limits how many times one packet is retransmitted. A client that requests more retransmissions either
	// has an unusable connection or is sending NACKs to waste the node's bandwidth. At 15% loss, one packet in
	// 500,000 needs more, and freezes the video until the client requests a keyframe.
	MaxResends = 6
)

// Config configures a rewriter.
type Config struct {
	Codec codec.Codec
	// Seq is the first sequence number. It should be between 1 and 32767, so that a receiver that misses the first
	// packets still infers the correct SRTP rollover counter (RFC 3711 section 3.3.1).
	Seq uint16
	// Timestamp is the first timestamp. It should be random (RFC 3550 section 5.1).
	Timestamp uint32
	// History is the number of recent packets for which NACKs can be answered. It is rounded up to a power of two and
	// capped at 32768. The default is 512, which is two to three seconds of 720p video.
	History int
}

// Out holds the rewritten fields of an outgoing packet.
type Out struct {
	Seq       uint16
	Timestamp uint32
	Picture   uint16 // VP8 and VP9 picture ID
	TL0       uint8  // VP8 and VP9 TL0PICIDX
}

// Rewriter renumbers the packets of one track for one subscriber. It is not safe for concurrent use.
type Rewriter struct {
	sent history
	time timeline

	codec     codec.Codec
	started   bool
	switching bool // the next packet of the selected encoding starts a new epoch
	encoding  uint8
	ssrc      uint32
	newest    uint16 // the publisher's newest sequence number, whether forwarded or not
	picture   pictureIDs
}

// New returns a rewriter.
func New(c Config) *Rewriter {
	if c.History == 0 {
		c.History = 512
	}
	size := 1 << bits.Len(uint(min(max(c.History, 2), 1<<15)-1))
	r := &Rewriter{codec: c.Codec, sent: history{size: uint16(size), last: c.Seq - 1}}
	r.time = timeline{rate: c.Codec.ClockRate(), first: c.Timestamp}
	r.picture = pictureIDs{codec: c.Codec}
	return r
}

// Switch starts a new epoch at the next packet of the given encoding, so that its numbering continues from the last
// packet sent. Call it before passing the first keyframe of a new encoding to Next, and when the same encoding resumes
// after a pause.
func (r *Rewriter) Switch(encoding uint8) {
	r.encoding, r.switching = encoding, true
}

// Shift is like Switch, but also moves the timestamps of the new epoch by some clock ticks, for packets that are sent
// later or sooner than their predecessors. Timestamps still never decrease.
func (r *Rewriter) Shift(encoding uint8, ticks int32) {
	r.Switch(encoding)
	r.time.shift += ticks
}

// Recode switches to another track. Sequence numbers and timestamps continue from the last packet sent, as do the picture
// IDs of an unchanged codec. Earlier packets can no longer be retransmitted.
func (r *Rewriter) Recode(c codec.Codec) {
	if c != r.codec {
		r.codec, r.picture = c, pictureIDs{codec: c}
	}
	r.sent.count = 0
	r.time.encoding = relay.MaxSpatial // an invalid index, because the new timestamps are unrelated to the old ones
}

// Release frees the retransmission history and clock mappings while no packets are being sent. The next packet
// reallocates them, and sequence numbers and timestamps continue where they left off.
func (r *Rewriter) Release() { r.sent.entries, r.sent.count, r.time.clocks = nil, 0, nil }

// Next returns the rewritten fields for p. It returns false if the packet must not be sent because it belongs to
// another encoding, predates the epoch, was already sent or is empty. Call Skip for empty packets.
func (r *Rewriter) Next(p *relay.Packet) (Out, bool) {
	if len(p.Payload) == 0 {
		return Out{}, false
	}
	switch r.order(p) {
	case newEpoch:
		r.startEpoch(p)
	case late:
		return r.fill(p)
	}
	o := Out{Timestamp: r.time.stamp(p)}
	o.Picture, o.TL0 = r.picture.forward(p)
	o.Seq = r.sent.add(entry{origin: p.Seq, encoding: p.Encoding, epoch: r.time.epoch, state: sent, picture: o.Picture, tl0: o.TL0})
	return o, true
}

// Skip records that p was deliberately dropped, so that the next packet follows without a gap. If p is late, a sequence
// number was already reserved for it. Skip then returns true and the fields for a padding-only packet that fills the
// gap and stops the receiver from sending NACKs.
func (r *Rewriter) Skip(p *relay.Packet) (Out, bool) {
	switch r.order(p) {
	case late:
		at, e := r.sent.find(p.Encoding, p.Seq)
		if e == nil || e.state != reserved {
			return Out{}, false
		}
		e.state = unused
		return Out{Seq: at, Timestamp: r.time.latest}, true
	case inOrder:
		r.picture.skip(p)
	}
	return Out{}, false
}

// SkipOmitted handles the packets that were omitted upstream just before p (relay.Packet.Omitted). If p is late,
// sequence numbers were reserved for those packets too, and nothing will arrive to fill them. SkipOmitted returns the
// first of n consecutive sequence numbers to fill with padding-only packets.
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

// Pad returns the fields for a packet that the node generates itself, such as padding. now is in nanoseconds on the
// clock of relay.Packet.Arrived. Pad may be called before the publisher's first packet, which then follows without a
// gap.
func (r *Rewriter) Pad(now int64) Out {
	if !r.started {
		r.time.idle(now)
	}
	return Out{Seq: r.sent.add(entry{state: unused}), Timestamp: r.time.latest}
}

// Started reports whether any of the publisher's packets has been sent.
func (r *Rewriter) Started() bool { return r.started }

type position uint8

const (
	inOrder  position = iota // the newest packet of its epoch
	late                     // older than the newest packet of its epoch, or from an earlier epoch
	newEpoch                 // the first packet of a new epoch
)

// order determines the position of p in the stream and reserves sequence numbers for any packets missing before it.
func (r *Rewriter) order(p *relay.Packet) position {
	if !r.started || r.switching && p.Encoding == r.encoding {
		return newEpoch
	}
	if p.Encoding != r.encoding || r.switching {
		return late
	}
	ahead := int16(p.Seq - r.newest)
	switch {
	case p.SSRC != r.ssrc || ahead < -reorderWindow:
		return newEpoch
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
	return inOrder
}

// reserve reserves sequence numbers for the packets missing after the newest one. If there are too many to retransmit,
// it leaves a gap of a single sequence number so that the receiver still detects the loss.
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

// startEpoch starts a new epoch at p. If Switch was not called, the publisher has restarted its stream, and startEpoch
// leaves a gap because packets may have been lost.
func (r *Rewriter) startEpoch(p *relay.Packet) {
	if r.started && !r.switching {
		r.sent.add(entry{state: unused})
	}
	r.time.startEpoch(p, r.started && p.Encoding == r.time.encoding && p.SSRC == r.ssrc)
	r.picture.startEpoch(p)
	r.started, r.switching = true, false
	r.encoding, r.ssrc, r.newest = p.Encoding, p.SSRC, p.Seq
}

// fill returns the rewritten fields for a late packet, using the sequence number reserved for it.
func (r *Rewriter) fill(p *relay.Packet) (Out, bool) {
	at, e := r.sent.find(p.Encoding, p.Seq)
	if e == nil || e.state != reserved {
		return Out{}, false
	}
	return r.useReserved(at, e, p)
}

// useReserved marks a reserved sequence number as sent and returns the rewritten fields for its packet.
func (r *Rewriter) useReserved(at uint16, e *entry, p *relay.Packet) (Out, bool) {
	timestamp, ok := r.time.old(e.epoch, p.Timestamp)
	if !ok {
		return Out{}, false
	}
	e.state = sent
	e.picture, e.tl0 = r.picture.late(p, e.picture, e.tl0)
	return Out{Seq: at, Timestamp: timestamp, Picture: e.picture, TL0: e.tl0}, true
}

// Origin maps an outgoing sequence number back to the publisher's encoding and sequence number. It returns false if the
// number is too old, was used for padding or was never used.
func (r *Rewriter) Origin(seq uint16) (encoding uint8, origin uint16, ok bool) {
	e := r.sent.at(seq)
	if e == nil || e.state == unused {
		return 0, 0, false
	}
	return e.encoding, e.origin, true
}

// Again returns the fields for retransmitting p in response to a NACK for seq. If p was sent before, they are the same
// as in the original transmission. Again returns false after MaxResends retransmissions, or if seq does not map to p.
func (r *Rewriter) Again(seq uint16, p *relay.Packet) (Out, bool) {
	e := r.sent.at(seq)
	if e == nil || e.state == unused || e.origin != p.Seq || e.encoding != p.Encoding || e.resent >= MaxResends {
		return Out{}, false
	}
	if e.state == reserved {
		return r.useReserved(seq, e, p)
	}
	timestamp, ok := r.time.old(e.epoch, p.Timestamp)
	if !ok {
		return Out{}, false
	}
	e.resent++
	return Out{Seq: seq, Timestamp: timestamp, Picture: e.picture, TL0: e.tl0}, true
}

// AppendPayload appends the payload of p to dst, replacing its picture ID and TL0PICIDX with those in o. It does not
// allocate if dst has enough capacity.
func (r *Rewriter) AppendPayload(dst []byte, p *relay.Packet, o Out) []byte {
	return r.picture.appendPayload(dst, p.Payload, o)
}

// Clock stores an encoding's RTP-to-NTP mapping. When the mappings of two encodings are known, timestamps stay exact
// across a switch between them.
func (r *Rewriter) Clock(c relay.Clock) { r.time.setClock(c) }

// MapClock converts the RTP timestamp in c to the subscriber's timeline, for use in a sender report. It returns false
// if c does not belong to the current encoding.
func (r *Rewriter) MapClock(c relay.Clock) (timestamp uint32, ok bool) {
	if !r.started || c.Spatial != r.time.encoding {
		return 0, false
	}
	return c.RTP + r.time.offset(), true
}
