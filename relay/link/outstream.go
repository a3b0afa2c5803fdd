package link

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"maille/relay"
	"maille/relay/audio"
	"maille/relay/codec"
	"maille/relay/link/path"
	"maille/relay/link/repair"
	"maille/relay/track"

	linkpb "maille/proto/link"
)

// outStream sends one track to the peer. It is attached to the track as a relay.Sink.
type outStream struct {
	s      *Session
	handle uint16
	ref    TrackRef
	track  *track.Track
	tap    atomic.Pointer[track.Tap]

	// Guarded by the session's queue.mu.
	pending   packetQueue
	room      *roomQueue // nil until the first video packet
	deficit   int
	replaying bool // pending starts with replayed packets
	closed    bool

	replays   replays
	keyframes sentKeyframes

	mu        sync.Mutex // guards history, omissions, breaks and mappings
	history   [relay.MaxSpatial]*repair.History
	omissions [relay.MaxSpatial]*repair.Omissions
	breaks    gopBreaks
	mappings  forwardedMappings

	layers   atomic.Uint32
	watchers atomic.Uint32 // downstream subscribers, as reported by the peer
	// layerBytes counts the bytes received per layer since shedding.tune last ran. shedLayers is the relay.LayerSet of
	// layers that are currently shed.
	layerBytes [relay.MaxSpatial * relay.MaxTemporal]atomic.Uint64
	shedLayers atomic.Uint32

	// The fields below are accessed only by the bundler.
	lane   int   // index into lanes.open
	sentAt int64 // when the last packet was sent, except repairs and copies, whose order does not matter

	reportedDrops uint64 // accessed only by the maintain goroutine

	packets atomic.Uint64
	bytes   atomic.Uint64
	dropped atomic.Uint64
	repairs atomic.Uint64
	ended   atomic.Bool
}

// Push implements relay.Sink.
func (o *outStream) Push(p *relay.Packet) {
	layer := p.Spatial*relay.MaxTemporal + p.Temporal
	replayed := o.replays.isActive(p.Encoding)
	if !replayed {
		o.layerBytes[layer].Add(uint64(len(p.Payload)) + path.Overhead)
	}
	if relay.LayerSet(o.layers.Load())>>layer&1 == 0 {
		o.noteOmitted(p)
		return
	}
	if o.shedLayers.Load()>>layer&1 != 0 {
		o.dropped.Add(1)
		o.s.counters.drops.Add(relay.DropShed)
		o.noteOmitted(p)
		return
	}
	now := relay.Now()
	if replayed {
		o.noteReplayed(p)
	} else if p.Keyframe && p.FrameStart {
		if o.startsBrokenGOP(p) {
			o.s.counters.drops.Add(relay.DropLate)
			o.keyframe(p.Spatial)
			return
		}
		o.keyframes[p.Spatial].Store(now)
	}
	o.s.queue.push(entry{p: p, out: o, at: now, replayed: replayed})
}

// Clock implements relay.Sink.
func (o *outStream) Clock(c relay.Clock) {
	rate := codec.Of(o.track.Mime()).ClockRate()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mappings.admit(c, rate) {
		o.sendClock(c)
	}
}

func (o *outStream) sendClock(c relay.Clock) {
	o.s.control.add(&linkpb.Control{Body: &linkpb.Control_Clock{Clock: &linkpb.Clock{
		Handle: uint32(o.handle), Spatial: uint32(c.Spatial), Ntp: c.NTP, Rtp: c.RTP,
	}}})
}

var _ track.StallSink = (*outStream)(nil)

// Stalled implements track.StallSink.
func (o *outStream) Stalled(running relay.LayerSet, _ int64) { o.sendStalled(running, false) }

// Withdrawn implements track.StallSink.
func (o *outStream) Withdrawn(remaining relay.LayerSet, _ int64) { o.sendStalled(remaining, true) }

func (o *outStream) sendStalled(running relay.LayerSet, withdrawn bool) {
	running &^= relay.LayerSet(o.shedLayers.Load())
	if relay.LayerSet(o.layers.Load())&^running != 0 {
		o.s.control.add(&linkpb.Control{Body: &linkpb.Control_Stalled{Stalled: &linkpb.Stalled{
			Handle: uint32(o.handle), Running: uint32(running), Withdrawn: withdrawn,
		}}})
	}
}

// Close implements relay.Sink. It notifies the peer that the track has ended.
func (o *outStream) Close() {
	if o.close() {
		o.s.control.add(&linkpb.Control{Body: &linkpb.Control_Ended{Ended: &linkpb.Ended{Handle: uint32(o.handle)}}})
	}
}

// close detaches the stream from the track. It returns false if the stream was already closed.
func (o *outStream) close() bool {
	if o.ended.Swap(true) {
		return false
	}
	if tap := o.tap.Load(); tap != nil {
		tap.Detach()
	}
	o.s.outgoing.remove(o)
	o.s.queue.removeStream(o)
	return true
}

// drop counts and releases a packet that is not sent.
func (o *outStream) drop(e entry, why relay.Drop) {
	o.s.counters.drops.Add(why)
	if !e.repair {
		o.dropped.Add(1)
	}
	e.p.Release()
}

func (o *outStream) keyframe(spatial uint8) {
	if tap := o.tap.Load(); tap != nil {
		tap.Keyframe(spatial)
	}
}

// answerNACK retransmits packets from the track's ring buffer that a downstream subscriber has NACKed. Packets that are
// not in the buffer are requested from the track's source and forwarded like late packets when they arrive.
func (o *outStream) answerNACK(encoding uint8, seqs []uint32) {
	var missing []uint16
	seqs = seqs[:min(len(seqs), maxResend)]
	if !o.s.spend(len(seqs)) {
		return
	}
	for _, q := range seqs {
		seq := uint16(q)
		p := o.track.Lookup(encoding, seq)
		if p == nil {
			missing = append(missing, seq)
			continue
		}
		if relay.LayerSet(o.layers.Load()&^o.shedLayers.Load()).Has(p.Spatial, p.Temporal) {
			o.sendAgain(p)
		}
		p.Release()
	}
	if len(missing) > 0 {
		o.track.Resend(encoding, missing)
	}
}

// maxResend is the maximum number of packets in one resend request.
const maxResend = 256

// answerRepair retransmits packets that the peer's repair chain has reported missing.
func (o *outStream) answerRepair(encoding uint8, from uint16, mask uint32) {
	if !o.s.spend(bits.OnesCount32(mask)) {
		return
	}
	now := relay.Now()
	for ; mask != 0; mask &= mask - 1 {
		seq := from + uint16(bits.TrailingZeros32(mask))
		var ok bool
		locked(&o.mu, func() {
			if h := o.history[encoding]; h != nil {
				ok = h.MayRepair(seq, now)
			}
		})
		if !ok {
			continue
		}
		if p := o.track.Lookup(encoding, seq); p != nil {
			o.sendAgain(p)
			p.Release()
		} else {
			o.s.counters.repairMisses.Add(1)
		}
	}
}

// sendAgain queues a packet for retransmission.
func (o *outStream) sendAgain(p *relay.Packet) {
	e := entry{p: p, out: o, at: relay.Now(), repair: true}
	locked(&o.mu, func() {
		if h := o.history[p.Encoding]; h != nil {
			e.prev, e.hasPrev = h.Previous(p.Seq)
		}
	})
	o.repairs.Add(1)
	o.s.counters.answered.Add(1)
	o.s.queue.push(e)
}

// omittedBefore returns how many packets immediately before p were deliberately skipped. For audio, the track itself
// counts the silent packets that it skipped. No audio is skipped if the peer has also requested silent packets.
func (o *outStream) omittedBefore(p *relay.Packet) uint16 {
	if o.track.Kind() == relay.Audio && relay.LayerSet(o.layers.Load()).Has(0, audio.Silent) {
		return 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if l := o.omissions[p.Encoding]; l != nil {
		return max(p.Omitted, l.Before(p.Seq))
	}
	return p.Omitted
}

// noteOmitted records that a video packet was skipped.
func (o *outStream) noteOmitted(p *relay.Packet) {
	if o.track.Kind() != relay.Video {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	l := o.omissions[p.Encoding]
	if l == nil {
		l = new(repair.Omissions)
		o.omissions[p.Encoding] = l
	}
	l.Add(p.Seq, p.Omitted)
	o.breaks.note(p)
}

// noteReplayed undoes noteOmitted. Otherwise, if the packet were lost or late, the peer would not wait for it.
func (o *outStream) noteReplayed(p *relay.Packet) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if l := o.omissions[p.Encoding]; l != nil {
		l.Remove(p.Seq)
	}
	o.breaks[p.Spatial] = gopBreak{}
}

// noteSent records that a packet was sent. It returns the previously sent sequence number and whether the frame should
// include the SSRC.
func (o *outStream) noteSent(p *relay.Packet) (prev uint16, hasPrev, ssrc bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	h := o.history[p.Encoding]
	if h == nil {
		h = repair.NewHistory(o.track.Kind())
		o.history[p.Encoding] = h
	}
	return h.Note(p.Seq, p.SSRC, p.Keyframe)
}

// deferSSRC makes the next packet carry the SSRC. It reports whether the latest one may go without it.
func (o *outStream) deferSSRC(encoding uint8) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.history[encoding].DeferSSRC()
}
