package link

import (
	"maille/relay"
	"maille/relay/link/path"
)

// Inside QUIC, random loss limits a link for as long as it lasts, often to a fraction of the demand. The link therefore
// sheds whole spatial layers there, so that subscribers get a lower resolution at the full frame rate.

const (
	// rateGain averages a layer's bitrate over about a second, because one probe interval holds only a frame or two.
	rateGain = 0.2
	// A layer below minLayerRate bytes per second has stopped.
	minLayerRate = 100
)

// fitWindow sheds and restores layers while media travels inside QUIC. audio is in bytes per second.
func (d *shedding) fitWindow(now int64, overloaded bool, audio float64, streams []*outStream) {
	if f := d.s.videoFrames(); f != d.frames {
		d.frames, d.window, d.probe = f, path.Window{}, windowProbe{}
	}
	if d.frames != &d.s.frames {
		audio = 0 // it has a window of its own
	}
	sample := d.frames.window()
	d.window.Update(now, sample)
	d.layerLoads = d.layerLoads[:0]
	for _, o := range streams {
		if o.track.Kind() == relay.Video {
			d.layerLoads = o.qualitySteps(d.layerLoads)
		}
	}
	capacity, probe := d.window.Capacity(audio, d.layerLoads)
	video := path.SentRate(d.layerLoads)
	if video > capacity && d.window.AtRisk(audio+video) {
		overloaded = true
	}
	limit := d.s.sent.RateCap()
	switch {
	case limit > 0 && limit < capacity:
		capacity, probe = limit, false
	case !overloaded && !d.window.Lossy() && (sample.Queueing() || video > maxPaddingRate):
		capacity, probe = limit, false // the window cannot be probed, so restored layers have to grow it
	}
	d.probe.active = probe
	growing := d.windowGrows(now) && limit == 0 && !d.window.Lossy()
	d.shedder.Decide(now, overloaded, growing, capacity, d.layerLoads)

	shed := make(map[uint16]relay.LayerSet)
	for _, l := range d.layerLoads {
		if l.Shed {
			shed[l.Handle] |= layersFrom(l.Spatial, l.Temporal)
		}
	}
	for _, o := range streams {
		o.setShed(shed[o.handle], now)
	}
}

// layersFrom returns a layer and all layers of higher quality.
func layersFrom(spatial, temporal uint8) relay.LayerSet {
	return relay.AllLayers &^ (relay.Layer(spatial, temporal) - 1)
}

// averageRate adds a measurement to the average bitrate of a layer.
func (o *outStream) averageRate(spatial, temporal uint8, rate float64) {
	average := &o.layerRates[spatial][temporal]
	if *average == 0 {
		*average = rate
	}
	if *average += (rate - *average) * rateGain; *average < minLayerRate {
		*average = 0
	}
}

// qualitySteps appends the steps in which the stream can be shed: each temporal layer of its lowest spatial layer, and
// each higher spatial layer as a whole. They include the lower layers that the peer will request as a fallback. The rate
// of a step is what shedding it saves after that fallback.
func (o *outStream) qualitySteps(dst []path.Layer) []path.Layer {
	wanted, shed := relay.LayerSet(o.layers.Load()), relay.LayerSet(o.shedLayers.Load())
	first := len(dst)
	add := func(spatial, temporal uint8, rate float64) {
		dst = append(dst, path.Layer{
			Handle: o.handle, Watchers: o.watchers.Load(), Spatial: spatial, Temporal: temporal, Rate: rate, Shed: shed.Has(spatial, temporal),
		})
	}
	fallback := 0.0 // the part of the spatial layer below that the peer has not requested
	for sp := range uint8(relay.MaxSpatial) {
		lowest, total, unwanted := len(dst) == first, 0.0, 0.0
		for te := range uint8(relay.MaxTemporal) {
			rate := o.layerRates[sp][te]
			if rate == 0 || wanted&layersFrom(sp, te) == 0 {
				continue
			}
			if total += rate; !wanted.Has(sp, te) {
				unwanted += rate
			}
			if lowest {
				add(sp, te, rate)
			}
		}
		if shed.Has(sp, 0) {
			fallback = 0 // both layers cross the link while subscribers switch back
		}
		if total > 0 && !lowest {
			add(sp, 0, max(total-fallback, 0))
		}
		fallback = unwanted
	}
	return dst
}

// setShed replaces the set of shed layers.
func (o *outStream) setShed(shed relay.LayerSet, now int64) {
	changed := shed ^ relay.LayerSet(o.shedLayers.Load())
	if changed == 0 {
		return
	}
	for sp := range uint8(relay.MaxSpatial) {
		if (changed&shed).Has(sp, 0) && o.track.Live()&^shed != relay.NoLayers {
			o.withdraw(changed&relay.Spatial(sp), now)
			continue
		}
		for te := range uint8(relay.MaxTemporal) {
			if changed.Has(sp, te) {
				o.shedLayer(sp, te, shed.Has(sp, te))
			}
		}
	}
}
