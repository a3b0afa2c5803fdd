package stream

import (
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/codec"
	"maille/relay/layer"
	"maille/relay/track"
)

const (
	// askEvery is how often lost packets and keyframes are asked for again, in nanoseconds. The track
	// lets no more requests through than its publisher can answer.
	askEvery = 100 * 1e6
	never    = -1 << 62
)

// Reader turns the packets of a track into frames. It belongs to the goroutine of a recording.
type Reader struct {
	track *track.Track
	codec codec.Codec
	tap   *Tap
	at    *track.Tap
	// selector chooses the spatial layer; nil for audio. With svc all layers are in one encoding, and it
	// sees the packets after they are put in order.
	selector *layer.Selector
	svc      bool
	lost     bool // packets were lost since the last one that the selector passed
	spatial  uint8
	order    order
	builder  *builder
	asked    int64
}

// Options say what to take of a track.
type Options struct {
	// Loudest takes sound only while it is among the loudest of its room.
	Loudest bool
	// Spatial is the highest spatial layer or simulcast encoding to take.
	Spatial uint8
}

// NewReader attaches to a track, of which it gets all packets from now on.
func NewReader(t *track.Track, o Options, now int64) *Reader {
	r := &Reader{track: t, codec: codec.Of(t.Mime()), tap: new(Tap), spatial: o.Spatial, asked: never}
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
		r.choose(r.codec.Scalable(), now)
		want = r.needs()
	}
	r.at = t.Attach(r.tap, want)
	return r
}

// choose starts a new selection of layers.
func (r *Reader) choose(svc bool, now int64) {
	r.svc, r.selector = svc, layer.New(svc, layer.Want{Spatial: r.spatial, Temporal: relay.MaxTemporal - 1}, now)
	r.selector.Live(r.track.Live(), now)
}

// needs returns the layers to request. An SVC encoding is requested whole: a link never sends a late
// packet of an unrequested layer, and the gap would look like a loss.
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

// Codec returns what the frames are encoded with.
func (r *Reader) Codec() codec.Codec {
	if r.codec == codec.RED {
		return codec.Opus
	}
	return r.codec
}

// Ended reports whether nothing more will come.
func (r *Reader) Ended() bool { return r.tap.isEnded() && len(r.order.held) == 0 }

// Clock returns the newest clock pair of an encoding; its NTP time is 0 if there is none.
func (r *Reader) Clock(encoding uint8) relay.Clock { return r.tap.clock(encoding) }

// Close leaves the track.
func (r *Reader) Close() {
	r.at.Detach()
	r.tap.Close()
	for p := r.tap.take(); p != nil; p = r.tap.take() {
		p.Release()
	}
	r.order.clear()
}

// Keyframe asks the publisher for a keyframe of what is being recorded.
func (r *Reader) Keyframe() {
	if r.builder.frames > 0 {
		r.at.Keyframe(r.builder.encoding)
	}
}

// Read passes the frames that are complete by now to take.
func (r *Reader) Read(now int64, take func(Frame)) {
	for p := r.tap.take(); p != nil; p = r.tap.take() {
		r.packet(p)
		r.drain(now, take)
	}
	r.drain(now, take)
	if r.selector != nil {
		r.selector.Tick(now)
		if spatial, ask := r.selector.Keyframe(now); ask {
			r.at.Keyframe(spatial)
		}
		r.at.Observe(r.selector.Demand())
		r.at.Want(r.needs())
	}
	if now-r.asked >= askEvery {
		r.asked = now
		r.ask()
	}
}

// packet puts one packet in order, and takes over a reference to it.
func (r *Reader) packet(p *relay.Packet) {
	if p.Encoding > 0 && r.svc {
		r.choose(false, p.Arrived) // VP9 or AV1 with simulcast
	}
	begins := !r.order.continues(p)
	if r.selector != nil && !r.svc {
		v := r.selector.Packet(p)
		begins = v.Switched || begins && p.Keyframe && p.FrameStart && v.Forward
		if !v.Forward && len(p.Payload) > 0 || !begins && p.Encoding != r.builder.encoding {
			p.Release()
			return
		}
	}
	switch {
	case begins:
		r.order.begin(p)
		r.builder.begin(p.Encoding)
	case !r.order.continues(p): // and no decoder could begin here
		r.builder.broken = true
		p.Release()
		return
	}
	r.order.put(p)
}

func (r *Reader) drain(now int64, take func(Frame)) {
	for p, lost := r.order.pop(now); p != nil; p, lost = r.order.pop(now) {
		if r.svc {
			r.addLayered(p, lost, take)
		} else {
			r.builder.add(p, lost, p.Marker, take)
		}
		p.Release()
	}
}

// addLayered passes on the packets that a subscriber of the same layer would get.
func (r *Reader) addLayered(p *relay.Packet, lost bool, take func(Frame)) {
	r.lost = r.lost || lost
	if v := r.selector.Packet(p); v.Forward {
		r.builder.add(p, r.lost, p.Marker || v.Top && r.codec.FrameEnd(p), take)
		r.lost = false
	}
}

// ask requests what is missing: lost packets, and a keyframe if no picture can be decoded without.
func (r *Reader) ask() {
	if seqs := r.order.missing(); len(seqs) > 0 {
		r.track.Resend(r.builder.encoding, seqs)
	}
	if r.builder.broken && r.order.begun {
		r.at.Keyframe(r.builder.encoding)
	}
}
