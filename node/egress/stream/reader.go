package stream

import (
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/codec"
	"maille/relay/fault"
	"maille/relay/layer"
	"maille/relay/track"
)

const (
	// requestInterval is how often requests for lost packets and keyframes are repeated, in nanoseconds. The track
	// rate-limits them to what its publisher can serve.
	requestInterval = 100 * 1e6
	never           = -1 << 62
)

// Reader turns the packets of a track into frames. It must be used only from the recording's goroutine.
type Reader struct {
	track *track.Track
	codec codec.Codec
	tap   *Tap
	at    *track.Tap
	// selector chooses the spatial layer; it is nil for audio. If svc is set, all layers are in one encoding, and the
	// selector sees packets after reordering.
	selector    *layer.Selector
	svc         bool
	lost        bool // packets were lost since the selector last forwarded one
	spatial     uint8
	order       reorderBuffer
	builder     *builder
	lastRequest int64
	// mayReplay is set until a screen share's stored frames have been requested, at replayedAt.
	mayReplay              bool
	attachedAt, replayedAt int64
}

// Options selects which parts of a track are read.
type Options struct {
	// Loudest reads audio only while the track is among the loudest in its room.
	Loudest bool
	// Spatial is the highest spatial layer or simulcast encoding to read.
	Spatial uint8
	// ScreenShare lets the Reader start from a frame that was sent before it attached, if no new one arrives.
	ScreenShare bool
	// Simulcast rules out SVC, which VP9 and AV1 are otherwise taken for until a second encoding arrives.
	Simulcast bool
	// Unit is the recording that the Reader belongs to.
	Unit *fault.Unit
}

// Readable reports whether a Reader can read a codec.
func Readable(c codec.Codec) bool {
	switch c {
	case codec.Opus, codec.RED, codec.VP8, codec.H264, codec.H265, codec.VP9, codec.AV1:
		return true
	}
	return false
}

// NewReader attaches to a Readable track and receives all of its subsequent packets.
func NewReader(t *track.Track, o Options, now int64) *Reader {
	r := &Reader{track: t, codec: codec.Of(t.Mime()), tap: &Tap{unit: o.Unit}, spatial: o.Spatial, lastRequest: never, mayReplay: o.ScreenShare, attachedAt: now}
	r.builder = newBuilder(r.codec)
	for encoding := range uint8(relay.MaxSpatial) {
		if c, ok := t.LastClock(encoding); ok {
			r.tap.Clock(c)
		}
	}
	want := relay.AllLayers
	switch r.codec {
	case codec.Opus, codec.RED:
		want = relay.UpTo(0, audio.Silent)
		if o.Loudest {
			want = relay.Layer(0, audio.Loud)
		}
	case codec.VP8, codec.H264, codec.H265, codec.VP9, codec.AV1:
		r.choose(r.codec.Scalable() && !o.Simulcast, now)
		want = r.needs()
	}
	r.at = t.Attach(r.tap, want)
	return r
}

// choose resets the layer selection.
func (r *Reader) choose(svc bool, now int64) {
	r.svc, r.selector = svc, layer.New(svc, layer.Want{Spatial: r.spatial, Temporal: relay.MaxTemporal - 1}, now)
	r.selector.Live(r.track.Live(), now)
}

// needs returns the layers to request. For SVC it requests all layers, because a link never sends a late packet of an
// unrequested layer, and the resulting gap would look like packet loss.
func (r *Reader) needs() relay.LayerSet {
	if r.svc {
		return relay.AllLayers
	}
	return r.selector.Needs()
}

// Limit changes Options.Spatial.
func (r *Reader) Limit(spatial uint8, now int64) {
	if r.spatial = spatial; r.selector != nil {
		r.selector.Want(layer.Want{Spatial: spatial, Temporal: relay.MaxTemporal - 1}, now)
	}
}

// Codec returns the codec of the frames.
func (r *Reader) Codec() codec.Codec {
	if r.codec == codec.RED {
		return codec.Opus
	}
	return r.codec
}

// Ended reports whether the track has ended and all of its packets have been read.
func (r *Reader) Ended() bool { return r.tap.isEnded() && len(r.order.held) == 0 }

// Clock returns the latest NTP/RTP timestamp pair of an encoding. Its NTP time is 0 if there is none.
func (r *Reader) Clock(encoding uint8) relay.Clock { return r.tap.clock(encoding) }

// Close detaches from the track.
func (r *Reader) Close() {
	r.at.Detach()
	r.tap.Close()
	for p := r.tap.take(); p != nil; p = r.tap.take() {
		p.Release()
	}
	r.order.clear()
}

// Keyframe asks the publisher for a keyframe of the encoding that is being recorded.
func (r *Reader) Keyframe() {
	if r.builder.frames > 0 {
		r.at.Keyframe(r.builder.encoding)
	}
}

// Read calls out for each frame that is complete at time now.
func (r *Reader) Read(now int64, out func(Frame)) {
	emit := func(f Frame) {
		f.Arrived = max(f.Arrived, r.replayedAt) // a replayed frame may be hours older than the recording
		out(f)
	}
	for p := r.tap.take(); p != nil; p = r.tap.take() {
		r.packet(p)
		r.drain(now, emit)
	}
	r.drain(now, emit)
	if r.selector != nil {
		r.selector.Tick(now)
		if spatial, ask := r.selector.Keyframe(now); ask {
			r.at.Keyframe(spatial)
			r.wakePublisher(now)
		}
		r.replayStill(now)
		r.at.Observe(r.selector.Demand())
		r.at.Want(r.needs())
	}
	if now-r.lastRequest >= requestInterval {
		r.lastRequest = now
		r.requestMissing()
	}
}

// packet passes one packet to the reorder buffer, taking ownership of the caller's reference.
func (r *Reader) packet(p *relay.Packet) {
	if p.Encoding > 0 && r.svc {
		r.choose(false, p.Arrived) // VP9 or AV1 with simulcast
	}
	restarts := !r.order.continues(p)
	if r.selector != nil && !r.svc {
		v := r.selector.Packet(p)
		restarts = v.Switched || restarts && p.Keyframe && p.FrameStart && v.Forward
		if !v.Forward && len(p.Payload) > 0 || !restarts && p.Encoding != r.builder.encoding {
			p.Release()
			return
		}
	}
	switch {
	case restarts:
		r.order.restart(p)
		r.builder.restart(p.Encoding)
	case !r.order.continues(p): // a discontinuity at which decoding cannot start
		r.builder.broken = true
		p.Release()
		return
	}
	r.order.put(p)
}

func (r *Reader) drain(now int64, emit func(Frame)) {
	for p, lost := r.order.pop(now); p != nil; p, lost = r.order.pop(now) {
		if r.svc {
			r.addLayered(p, lost, emit)
		} else {
			r.builder.add(p, lost, p.Marker, emit)
		}
		p.Release()
	}
}

// addLayered forwards to the builder the packets that a subscriber to the same layer would receive.
func (r *Reader) addLayered(p *relay.Packet, lost bool, emit func(Frame)) {
	r.lost = r.lost || lost
	if v := r.selector.Packet(p); v.Forward {
		r.builder.add(p, r.lost, p.Marker || v.Top && r.codec.FrameEnd(p), emit)
		r.lost = false
	}
}

// requestMissing requests lost packets, and a keyframe if decoding cannot continue without one.
func (r *Reader) requestMissing() {
	if seqs := r.order.missing(); len(seqs) > 0 {
		r.track.Resend(r.builder.encoding, seqs)
	}
	if r.builder.broken && r.order.started {
		r.at.Keyframe(r.builder.encoding)
	}
}
