package rtc

import (
	"encoding/binary"
	"math/rand/v2"

	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/audio"
	"maille/relay/codec"
	"maille/relay/layer"
	"maille/relay/rewrite"
)

const (
	// Outgoing numbers known for NACKs: one second of audio, two to three of video.
	audioHistory = 64
	videoHistory = 512

	// longPause is how long a track may be silent until its next packet, of video its next keyframe,
	// continues without a gap in the numbers, which may have wrapped.
	longPause = 5 * 1e9 // nanoseconds
	never     = -1 << 62
)

// forwarder decides which packets one client gets, and with which numbers. Guarded by Subscriber.mu.
type forwarder struct {
	codec    codec.Codec
	svc      bool // one encoding has all spatial layers
	video    bool
	selector *layer.Selector // nil for audio, and while paused video is idle
	numbers  *rewrite.Rewriter
	frames   frames
	wish     layer.Want      // what the client asks for
	granted  allocate.Choice // what of it there is bandwidth for; of video
	want     layer.Want      // both together
	last     int64           // when the last forwarded packet came, never before the first and while audio is paused
}

func newForwarder(d Down, now int64) forwarder {
	f := forwarder{codec: codec.Of(d.Mime), last: never, granted: everything, wish: clientWish(d.MaxSpatial, d.MaxTemporal, d.Paused)}
	f.want = f.wish
	history := audioHistory
	if d.Kind == relay.Video {
		f.video, history = true, videoHistory
		f.selectLayers(now)
	}
	f.numbers = rewrite.New(rewrite.Config{Codec: f.codec, Seq: firstSeq(), Timestamp: rand.Uint32(), History: history})
	return f
}

// selectLayers begins to choose anew. VP9 and AV1 come as one encoding with layers inside, unless
// packets say otherwise (see simulcast).
func (f *forwarder) selectLayers(now int64) {
	f.svc, f.selector = f.codec.Scalable(), nil
	f.apply(now)
}

// idle reports whether no packet was forwarded for longPause.
func (f *forwarder) idle(now int64) bool { return now-f.last > longPause }

// release frees what an idle forwarder does not need.
func (f *forwarder) release() {
	f.numbers.Release()
	if f.want.Paused {
		f.selector = nil
	}
}

// firstSeq is below 32768, so that a client that misses the first packets guesses SRTP's rollover right.
func firstSeq() uint16 { return uint16(1 + rand.IntN(1<<15-1)) }

// clientWish is what a client asks for, within the layers that there are.
func clientWish(spatial, temporal uint8, paused bool) layer.Want {
	return layer.Want{Spatial: min(spatial, relay.MaxSpatial-1), Temporal: min(temporal, relay.MaxTemporal-1), Paused: paused}
}

// everything is granted where bandwidth is no question.
var everything = allocate.Choice{On: true, Spatial: relay.MaxSpatial - 1, Temporal: relay.MaxTemporal - 1}

// grant bounds what the client asks for. With abrupt a layer that is too much ends before the next
// keyframe.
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
	f.want = f.wish
	if !f.video {
		return
	}
	f.want.Spatial, f.want.Temporal = min(f.wish.Spatial, f.granted.Spatial), min(f.wish.Temporal, f.granted.Temporal)
	f.want.Paused = f.wish.Paused || !f.granted.On
	switch {
	case f.selector != nil:
		f.selector.Want(f.want, now)
	case !f.want.Paused:
		f.selector = layer.New(f.svc, f.want, now)
	}
}

// demand is what the track is asked for. watched is what is also taken when it passes for others: whole
// encodings, to tell a packet left out here from a packet lost.
func (f *forwarder) demand() (demand, watched relay.LayerSet) {
	switch {
	case f.selector != nil:
		return f.selector.Needs(), f.selector.Demand()
	case f.want.Paused:
		return relay.NoLayers, relay.NoLayers
	}
	return relay.UpTo(0, min(f.want.Temporal, audio.Silent)), relay.NoLayers
}

// pass decides on one packet. Without ok it is dropped for why; pad asks for padding in its place.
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

// recode switches to another codec: its own layers, and numbers after those sent.
func (f *forwarder) recode(mime string, now int64) {
	f.codec = codec.Of(mime)
	f.selectLayers(now)
	f.numbers.Recode(f.codec)
	f.frames = frames{}
}

// simulcast is for VP9 or AV1 whose encodings are the layers. A publisher keeps to one or the other.
func (f *forwarder) simulcast(now int64) {
	f.svc, f.selector = false, nil
	f.apply(now)
}

// nested reports whether the forwarded stream contains all lower spatial layers.
func (f *forwarder) nested() bool { return f.selector != nil && f.selector.Nested() }

// marked returns the RTP marker of a packet that is retransmitted.
func (f *forwarder) marked(p *relay.Packet) bool {
	return p.Marker || f.svc && f.selector != nil && f.selector.Top(p) && f.codec.FrameEnd(p)
}

// payload returns what is sent: written behind head, or the packet's own; false if it cannot be read.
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

// keyframe tells when a keyframe of a layer is to be asked for.
func (f *forwarder) keyframe(now int64) (spatial uint8, ok bool) {
	if f.selector == nil {
		return 0, false
	}
	return f.selector.Keyframe(now)
}

// spatial is the layer being sent, -1 for none.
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

// encoding is the stream being sent, false for none.
func (f *forwarder) encoding() (uint8, bool) {
	n := f.spatial()
	if f.svc {
		n = min(n, 0)
	}
	return uint8(max(n, 0)), n >= 0
}

// live lets time pass while no packets do. layers are those that the track has before its first packet.
func (f *forwarder) live(layers relay.LayerSet, now int64) {
	if f.selector != nil {
		f.selector.Live(layers, now)
	}
}

const (
	// A dependency descriptor begins with 8 bits and the frame number (AV1 RTP spec, A.8).
	frameNumberAt   = 1
	frameNumberEnds = 3

	// frameShifts is how many changes of encoding back packets may be sent again.
	frameShifts = 4
	// longAgo in packets is beyond what may be sent again, and not ahead of now.
	longAgo = 1 << 14
)

// frames lets the frame numbers of dependency descriptors count on when the encoding
// changes: receivers drop a keyframe whose number is below those they saw. All else in
// a descriptor is relative to its frame. Like package rewrite it is pure.
type frames struct {
	begun    bool
	encoding uint8
	last     uint16 // newest frame number sent
	n        int32  // shifts made so far
	shifts   [frameShifts]frameShift
}

// frameShift holds for the packets sent from a sequence number on.
type frameShift struct{ from, shift uint16 }

func (f *frames) pass(p *relay.Packet, seq uint16) {
	if len(p.Descriptor) < frameNumberEnds {
		return
	}
	number := binary.BigEndian.Uint16(p.Descriptor[frameNumberAt:])
	if !f.begun {
		f.begun, f.encoding, f.last, f.shifts[0].from = true, p.Encoding, number, seq
	}
	now := &f.shifts[f.n%frameShifts]
	since := int16(seq - now.from)
	switch {
	case since < 0:
		return // a straggler of the encoding before
	case p.Encoding != f.encoding:
		f.n++
		f.encoding = p.Encoding
		f.shifts[f.n%frameShifts] = frameShift{seq, f.last + 1 - number}
	case since > longAgo:
		now.from = seq - longAgo
	}
	if number += f.at(seq); int16(number-f.last) > 0 {
		f.last = number
	}
}

// at is what the frame numbers of packets sent as seq are shifted by.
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
	if len(p.Descriptor) >= frameNumberEnds {
		number := dst[at+frameNumberAt:]
		binary.BigEndian.PutUint16(number, binary.BigEndian.Uint16(number)+f.at(seq))
	}
	return dst
}
