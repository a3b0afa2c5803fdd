package link

import (
	"math"
	"slices"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/link/path"
)

// shedding measures the peer's demand and drops (sheds) video layers while it exceeds the link's capacity.
type shedding struct {
	s *Session

	longestWait atomic.Int64 // longest queueing time since tune last ran, in nanoseconds

	// The fields below are accessed only by the maintain goroutine.
	shedder     path.Shedder
	layerLoads  []path.Layer
	tunedAt     int64
	lastDropped uint64
	active      bool // some layer is shed
}

const (
	// A queueing time above overloadWait signals overload before the queue starts dropping packets.
	overloadWait = int64(100 * time.Millisecond)
	// The lower threshold earlyOverloadWait applies if the layers being sent need overloadFactor times the path's known
	// capacity, because in that case the queue will keep growing.
	earlyOverloadWait = int64(20 * time.Millisecond)
	overloadFactor    = 1.1
)

// tune measures the bitrate of every layer and sheds or restores layers. It runs once per probe interval.
func (d *shedding) tune(now int64) {
	dropped := d.s.counters.drops[relay.DropQueueFull].Load()
	wait := max(d.longestWait.Swap(0), d.s.queue.oldestWait(now))
	// Queueing counts as overload only if it is caused by the rate limit or QUIC's congestion window. Otherwise the
	// packets are waiting for the CPU.
	held := d.s.sent.RateCap() > 0 || !d.s.lanes.primary().conn.WindowOpen() && !d.s.queue.allowLate.Load()
	overloaded := wait > overloadWait && held || dropped != d.lastDropped
	seconds := float64(now-d.tunedAt) / 1e9
	d.lastDropped, d.tunedAt = dropped, now
	d.layerLoads = d.layerLoads[:0]
	var demand, sentRate float64
	for _, o := range d.s.outgoing.all() {
		from := len(d.layerLoads)
		d.layerLoads = o.layerLoads(d.layerLoads, seconds)
		for _, l := range d.layerLoads[from:] {
			demand += l.Rate
		}
		sentRate += path.SentRate(d.layerLoads[from:])
		if o.track.Kind() == relay.Audio {
			d.layerLoads = d.layerLoads[:from] // audio is never shed
		}
	}
	d.s.counters.demand.Store(math.Float64bits(demand))
	d.active = slices.ContainsFunc(d.layerLoads, func(l path.Layer) bool { return l.Shed })
	capacity := max(d.s.sent.RateCap(), d.s.sent.Delivered())
	if d.s.sent.RateCap() > 0 && wait > earlyOverloadWait && sentRate > overloadFactor*capacity {
		overloaded = true
	}
	overloaded = overloaded && !d.s.liveness.outagePossible(now) && !d.s.trial.Running()
	if !overloaded && d.s.sent.RateCap() == 0 {
		capacity = 0 // unknown, because the link has not reached the path's capacity
	}
	if !d.shedder.Decide(now, overloaded, capacity, d.layerLoads) {
		return
	}
	for _, l := range d.layerLoads {
		if o := d.s.outgoing.get(uint32(l.Handle)); o != nil {
			o.shedLayer(l.Spatial, l.Temporal, l.Shed)
		}
	}
}

// layerLoads appends the stream's active and shed layers to dst.
func (o *outStream) layerLoads(dst []path.Layer, seconds float64) []path.Layer {
	wanted, shed := relay.LayerSet(o.layers.Load()), relay.LayerSet(o.shedLayers.Load())
	for sp := range uint8(relay.MaxSpatial) {
		for te := range uint8(relay.MaxTemporal) {
			rate := float64(o.layerBytes[sp*relay.MaxTemporal+te].Swap(0)) / max(seconds, 0.01)
			if !wanted.Has(sp, te) {
				rate = 0
			}
			if rate == 0 && !shed.Has(sp, te) {
				continue
			}
			dst = append(dst, path.Layer{
				Handle: o.handle, Watchers: o.watchers.Load(), Spatial: sp, Temporal: te, Shed: shed.Has(sp, te),
				Rate: rate,
			})
		}
	}
	return dst
}

// isShed reports whether a whole spatial layer is shed. It needs no keyframe until it is restored.
func (o *outStream) isShed(spatial uint8) bool {
	return relay.LayerSet(o.shedLayers.Load()).Has(spatial, 0)
}

// shedLayer either sheds a layer and drops its queued packets, or restores it and requests the keyframe needed to
// resume it.
func (o *outStream) shedLayer(spatial, temporal uint8, shed bool) {
	bit := uint32(relay.Layer(spatial, temporal))
	if shed {
		o.dropQueued(relay.LayerSet(bit))
		o.shedLayers.Or(bit)
		return
	}
	if o.shedLayers.And(^bit)&bit != 0 && temporal == 0 && relay.LayerSet(o.layers.Load()).HasSpatial(spatial) {
		o.keyframe(spatial)
	}
}

// dropQueued drops the queued packets of shed layers.
func (o *outStream) dropQueued(layers relay.LayerSet) {
	for _, e := range o.s.queue.removeLayers(o, layers) {
		o.noteOmitted(e.p)
		o.drop(e, relay.DropShed)
	}
}
