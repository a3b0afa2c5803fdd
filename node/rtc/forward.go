package rtc

import (
	"encoding/binary"
	"math/rand/v2"

	"maille/node/limits/overload"
	"maille/node/rtc/decoding"
	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/audio"
	"maille/relay/codec"
	"maille/relay/layer"
	"maille/relay/rewrite"
)

const (
	// The number of outgoing sequence numbers that are remembered for answering NACKs: one second of audio, and two to
	// three seconds of video.
	audioHistory = 64
	videoHistory = 512

	// After a track has been silent for longer than longPause, its sequence numbers may have wrapped. Its next packet
	// (for video, its next keyframe) then continues the outgoing numbering without a gap.
	longPause = 5 * 1e9 // nanoseconds
	never     = -1 << 62
)

// forwarder decides which packets are sent to one client, and assigns their sequence numbers. It is guarded by
// Subscriber.mu.
type forwarder struct {
	codec     codec.Codec
	svc       bool // one encoding contains all spatial layers
	separate  bool // see Down.Simulcast
	video     bool
	judged    bool            // check has ended
	selector  *layer.Selector // nil for audio, and while paused video is idle
	numbers   *rewrite.Rewriter
	frames    frames
	requested layer.Want      // the layers that the client requested
	granted   allocate.Choice // the video layers that the bandwidth allows
	ceiling   allocate.Choice // the video layers that the node's load allows
	shed      overload.Shed   // the level that ceiling was derived from
	want      layer.Want      // requested, limited by granted and ceiling
	last      int64           // arrival time of the last forwarded packet; set to never initially and while audio is paused

	next  *handover       // the codec that the subscription is changing to, if any
	check *decoding.Check // nil unless the client's decoding of this codec is being judged
}

func newForwarder(d Down, now int64) forwarder {
	f := forwarder{codec: codec.Of(d.Mime), last: never, granted: allLayers, requested: clientRequest(d.MaxSpatial, d.MaxTemporal, d.Paused)}
	f.want, f.ceiling = f.requested, allLayers
	history := audioHistory
	if d.Kind == relay.Video {
		f.video, f.separate, history = true, d.Simulcast, videoHistory
		f.selectLayers(now)
	}
	f.numbers = rewrite.New(rewrite.Config{Codec: f.codec, Seq: firstSeq(), Timestamp: rand.Uint32(), History: history})
	return f
}

// selectLayers resets layer selection. VP9 and AV1 are assumed to be SVC, with all layers in one encoding, unless
// their publisher or a packet says otherwise (see simulcast).
func (f *forwarder) selectLayers(now int64) {
	f.svc, f.selector = f.codec.Scalable() && !f.separate, nil
	f.apply(now)
}

// idle reports whether no packet was forwarded for longPause.
func (f *forwarder) idle(now int64) bool { return now-f.last > longPause }

// release frees the state that an idle forwarder does not need.
func (f *forwarder) release() {
	f.numbers.Release()
	if f.want.Paused {
		f.selector = nil
	}
}

// firstSeq returns a random initial sequence number below 32768, so that a client that misses the first packets still
// infers the correct SRTP rollover counter.
func firstSeq() uint16 { return uint16(1 + rand.IntN(1<<15-1)) }

// clientRequest clamps the layers that a client requests to the valid range.
func clientRequest(spatial, temporal uint8, paused bool) layer.Want {
	return layer.Want{Spatial: min(spatial, relay.MaxSpatial-1), Temporal: min(temporal, relay.MaxTemporal-1), Paused: paused}
}

// allLayers is the grant when bandwidth is not limited.
var allLayers = allocate.Choice{On: true, Spatial: relay.MaxSpatial - 1, Temporal: relay.MaxTemporal - 1}

// grant limits the layers that the client requested. If abrupt is set, a layer above the limit stops immediately
// instead of at the next keyframe.
func (f *forwarder) grant(c allocate.Choice, abrupt bool, now int64) {
	f.granted = c
	if abrupt && c.On && f.spatial() > int(c.Spatial) && !f.nested() {
		stop := f.want
		stop.Paused = true
		f.selector.Want(stop, now)
	}
	f.apply(now)
}

func (f *forwarder) apply(now int64) {
	f.want = f.requested
	if !f.video {
		return
	}
	f.want.Spatial, f.want.Temporal = min(f.requested.Spatial, f.granted.Spatial), min(f.requested.Temporal, f.granted.Temporal)
	f.want.Spatial, f.want.Temporal = min(f.want.Spatial, f.ceiling.Spatial), min(f.want.Temporal, f.ceiling.Temporal)
	f.want.Paused = f.requested.Paused || f.held()
	switch {
	case f.selector != nil:
		f.selector.Want(f.want, now)
	case !f.want.Paused:
		f.selector = layer.New(f.svc, f.want, now)
	}
}

// demand returns the layers to request from the track. watched is the set of layers that the forwarder also receives if
// other subscribers have requested them. It consists of whole encodings, so that the forwarder can distinguish skipped
// packets from lost ones.
func (f *forwarder) demand() (demand, watched relay.LayerSet) {
	switch {
	case f.selector != nil:
		return f.selector.Needs(), f.selector.Demand()
	case f.want.Paused:
		return relay.NoLayers, relay.NoLayers
	}
	return relay.UpTo(0, min(f.want.Temporal, audio.Silent)), relay.NoLayers
}

// pass decides whether to forward a packet. If ok is false, why is the drop reason, and pad reports whether to send
// padding in its place.
func (f *forwarder) pass(p *relay.Packet) (o rewrite.Out, why relay.Drop, ok, pad, marker bool) {
	marker = p.Marker
	if f.svc && p.Encoding > 0 {
		f.simulcast(p.Arrived)
	}
	if f.selector == nil {
		if f.want.Paused {
			f.last = never
			return o, relay.DropMuted, false, false, false
		}
		if len(p.Payload) > 0 {
			if p.Arrived-f.last > longPause {
				f.numbers.Switch(p.Encoding)
			}
			f.last = p.Arrived
		}
	} else {
		v := f.selector.Packet(p)
		if !v.Forward {
			if v.Skipped {
				o, pad = f.numbers.Skip(p)
			}
			return o, v.Why, false, pad, false
		}
		if v.Switched || p.Keyframe && p.FrameStart && p.Arrived-f.last > longPause {
			f.numbers.Switch(p.Encoding)
			f.frames.switching = true
		}
		f.last = p.Arrived
		marker = marker || v.Top && f.codec.FrameEnd(p)
	}
	if o, ok = f.numbers.Next(p); ok {
		f.frames.pass(p, o.Seq)
		return o, 0, true, false, marker
	}
	if len(p.Payload) == 0 {
		o, pad = f.numbers.Skip(p)
		return o, relay.DropNotWanted, false, pad, false
	}
	return o, relay.DropLate, false, false, false
}

// recode switches to another track. It resets layer selection and continues the outgoing sequence numbers.
func (f *forwarder) recode(mime string, now int64) {
	f.abandonHandover()
	if c := codec.Of(mime); c != f.codec {
		f.codec, f.separate, f.check, f.judged = c, false, nil, false
	}
	if f.video {
		f.selectLayers(now)
	} else {
		f.numbers.Switch(0)
	}
	f.numbers.Recode(f.codec)
}

// simulcast switches from SVC to simulcast, for VP9 or AV1 with one encoding per layer. A publisher never mixes the
// two.
func (f *forwarder) simulcast(now int64) {
	f.svc, f.selector = false, nil
	f.apply(now)
}

// nested reports whether the forwarded stream contains all lower spatial layers.
func (f *forwarder) nested() bool { return f.selector != nil && f.selector.Nested() }

// marked returns the RTP marker bit for a retransmitted packet.
func (f *forwarder) marked(p *relay.Packet) bool {
	return p.Marker || f.svc && f.selector != nil && f.selector.Top(p) && f.codec.FrameEnd(p)
}

// payload returns the payload to send, which is either rewritten into the buffer after head or a slice of the packet's
// own payload. It returns false if the payload is malformed.
func (f *forwarder) payload(head []byte, b *binding, p *relay.Packet, o rewrite.Out) ([]byte, bool) {
	switch {
	case f.codec == codec.VP8 || f.codec == codec.VP9:
		return f.numbers.AppendPayload(head, p, o)[len(head):], true
	case f.codec == codec.RED && p.PayloadType == ptRED && !b.redundant(p):
		_, block, ok := codec.Primary(p.Payload)
		return block, ok && len(block) > 0
	}
	return p.Payload, true
}

// keyframe reports whether a keyframe should be requested now, and for which layer.
func (f *forwarder) keyframe(now int64) (spatial uint8, ok bool) {
	if f.selector == nil {
		return 0, false
	}
	return f.selector.Keyframe(now)
}

// deadline returns when the layer selector needs its next tick, or relay.Never if the regular ones suffice.
func (f *forwarder) deadline() int64 {
	if f.selector == nil {
		return relay.Never
	}
	return f.selector.Deadline()
}

// spatial returns the spatial layer being sent, or -1 if there is none.
func (f *forwarder) spatial() int {
	if !f.video {
		return 0
	}
	if f.selector != nil {
		if n, _, ok := f.selector.Current(); ok {
			return int(n)
		}
	}
	return -1
}

// encoding returns the encoding being sent, or false if there is none.
func (f *forwarder) encoding() (uint8, bool) {
	n := f.spatial()
	if f.svc {
		n = min(n, 0)
	}
	return uint8(max(n, 0)), n >= 0
}

// live advances the layer selector's clock while no packets arrive. layers is the set of the track's active layers,
// which the selector relies on until it sees its first packet.
func (f *forwarder) live(layers relay.LayerSet, now int64) {
	if f.selector != nil {
		f.selector.Live(layers, now)
	}
}

const (
	// In a dependency descriptor, the frame number follows the first byte (AV1 RTP spec, A.8).
	frameNumberAt  = 1
	frameNumberEnd = 3

	// frameShifts is the number of encoding switches that are remembered for retransmissions.
	frameShifts = 4
	// maxShiftAge, in packets, is older than any packet that can be retransmitted, but small enough that sequence
	// number comparisons do not wrap.
	maxShiftAge = 1 << 14
)

// frames keeps the frame numbers in dependency descriptors continuous across encoding switches and pauses, because
// receivers drop a keyframe whose number is lower than those they have already seen, or more than 32,767 higher. All
// other descriptor fields are relative to the frame. Like package rewrite, it does no I/O.
type frames struct {
	started   bool
	switching bool // the next packet starts a keyframe whose number is unrelated to last
	encoding  uint8
	last      uint16 // newest frame number sent
	n         int32  // number of encoding switches so far
	shifts    [frameShifts]frameShift
}

// frameShift is the frame number offset for the packets sent from a given sequence number onwards.
type frameShift struct{ from, shift uint16 }

func (f *frames) pass(p *relay.Packet, seq uint16) {
	switching := f.switching && f.started
	f.switching = false
	if len(p.Descriptor) < frameNumberEnd {
		return
	}
	number := binary.BigEndian.Uint16(p.Descriptor[frameNumberAt:])
	if !f.started {
		f.started, f.encoding, f.last, f.shifts[0].from = true, p.Encoding, number, seq
	}
	now := &f.shifts[f.n%frameShifts]
	since := int16(seq - now.from)
	switch {
	case since < 0 && !switching:
		return // a late packet from the previous encoding
	case switching || p.Encoding != f.encoding:
		f.n++
		f.encoding = p.Encoding
		f.shifts[f.n%frameShifts] = frameShift{seq, f.last + 1 - number}
	case since > maxShiftAge:
		now.from = seq - maxShiftAge
	}
	if number += f.at(seq); int16(number-f.last) > 0 {
		f.last = number
	}
}

// at returns the frame number offset for the packet sent as seq.
func (f *frames) at(seq uint16) uint16 {
	for i := f.n; i > max(0, f.n-frameShifts); i-- {
		if s := f.shifts[i%frameShifts]; int16(seq-s.from) >= 0 {
			return s.shift
		}
	}
	return f.shifts[max(0, f.n-frameShifts+1)%frameShifts].shift
}

func (f *frames) append(dst []byte, p *relay.Packet, seq uint16) []byte {
	at := len(dst)
	dst = append(dst, p.Descriptor...)
	if len(p.Descriptor) >= frameNumberEnd {
		number := dst[at+frameNumberAt:]
		binary.BigEndian.PutUint16(number, binary.BigEndian.Uint16(number)+f.at(seq))
	}
	return dst
}
