package link

import (
	"math"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/link/path"
	"maille/relay/wire"
)

// shedding measures the peer's demand and drops (sheds) video layers while it exceeds the link's capacity.
type shedding struct {
	s *Session

	reducedSize bool         // datagrams are smaller than wire.MaxDatagram
	lossyWindow atomic.Bool  // media is inside QUIC, and loss keeps its congestion window small
	longestWait atomic.Int64 // longest queueing time since tune last ran, in nanoseconds
	heldByQUIC  atomic.Int64 // nanoseconds that packets were blocked only by a full QUIC queue, since tune last ran

	// The fields below are accessed only by the maintain goroutine.
	shedder      path.Shedder
	frames       *datagramFrames // the connection that window and probe describe
	window       path.Window
	probe        windowProbe
	layerLoads   []path.Layer
	tunedAt      int64
	lastDropped  uint64
	lastWindow   float64 // bytes per second that QUIC's congestion window allowed when it last grew
	windowGrewAt int64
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
	held := d.s.sent.RateCap() > 0 || d.heldByQUIC.Swap(0) >= minHeldByQUIC && !d.s.queue.allowLate.Load()
	overloaded := wait > overloadWait && held || dropped != d.lastDropped
	seconds := float64(now-d.tunedAt) / 1e9
	d.lastDropped, d.tunedAt = dropped, now
	d.layerLoads = d.layerLoads[:0]
	var demand, sentRate, audio float64
	streams := d.s.outgoing.all()
	for _, o := range streams {
		from := len(d.layerLoads)
		d.layerLoads = o.layerLoads(d.layerLoads, seconds)
		for _, l := range d.layerLoads[from:] {
			demand += l.Rate
		}
		sentRate += path.SentRate(d.layerLoads[from:])
		if o.track.Kind() == relay.Audio {
			audio += path.SentRate(d.layerLoads[from:])
			d.layerLoads = d.layerLoads[:from] // audio is never shed
		}
	}
	d.s.counters.demand.Store(math.Float64bits(demand))
	capacity := max(d.s.sent.RateCap(), d.s.sent.Delivered())
	if d.s.sent.RateCap() > 0 && wait > earlyOverloadWait && sentRate > overloadFactor*capacity {
		overloaded = true
	}
	overloaded = overloaded && !d.s.liveness.outagePossible(now) && !d.s.trial.Running()
	inQUIC := !d.s.isDirect()
	d.s.queue.windowLimited.Store(inQUIC && d.s.sent.RateCap() == 0 && !d.s.videoFrames().window().Queueing())
	d.lossyWindow.Store(inQUIC && d.window.Lossy())
	if inQUIC {
		d.fitWindow(now, overloaded, audio, streams)
		return
	}
	d.probe.active = false
	if !overloaded && d.s.sent.RateCap() == 0 {
		capacity = 0 // unknown, because the link has not reached the path's capacity
	}
	if !d.shedder.Decide(now, overloaded, false, capacity, d.layerLoads) {
		return
	}
	for _, l := range d.layerLoads {
		if o := d.s.outgoing.get(uint32(l.Handle)); o != nil {
			o.shedLayer(l.Spatial, l.Temporal, l.Shed)
		}
	}
}

// windowGrows reports whether QUIC's congestion window is still growing, which means that throughput will soon
// increase.
func (d *shedding) windowGrows(now int64) bool {
	window := d.s.videoFrames().window().Rate()
	if window > d.lastWindow*windowGrowth {
		d.windowGrewAt, d.lastWindow = now, window
	}
	d.lastWindow = min(d.lastWindow, window)
	return now-d.windowGrewAt < int64(probeInterval)+2*d.s.liveness.smoothedResponse.Load()
}

const (
	// windowGrowth is the factor by which the congestion window must increase to count as growing. It is larger than
	// the growth in the two round trips after a loss.
	windowGrowth = 1.1
	// minHeldByQUIC is how long QUIC must block the sender, within the 200 ms between two shedding decisions, to count
	// as overload. A single burst cannot block the sender for this long.
	minHeldByQUIC = int64(50 * time.Millisecond)
)

// layerLoads appends the stream's active and shed layers to dst.
func (o *outStream) layerLoads(dst []path.Layer, seconds float64) []path.Layer {
	wanted, shed := relay.LayerSet(o.layers.Load()), relay.LayerSet(o.shedLayers.Load())
	for sp := range uint8(relay.MaxSpatial) {
		for te := range uint8(relay.MaxTemporal) {
			rate := float64(o.layerBytes[sp*relay.MaxTemporal+te].Swap(0)) / max(seconds, 0.01)
			o.averageRate(sp, te, rate)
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

// tuneSize reacts to changes in the datagram size. It runs once per probe interval.
func (d *shedding) tuneSize() {
	small := d.s.sent.SteadySize() < wire.MaxDatagram
	if d.reducedSize != small && small {
		// The recent losses were caused by the datagram size, not by the send rate.
		d.s.trial = path.LossTrial{}
		d.s.sent.LiftLimit()
	}
	d.reducedSize = small
}
