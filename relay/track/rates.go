package track

import (
	"math"
	"sync"
	"sync/atomic"

	"maille/relay"
)

const (
	// rateInterval is the minimum time between measurements, which are triggered by calls to Rates.
	rateInterval = 500 * 1e6 // nanoseconds
	// Smoothing factors per rateInterval for rising and falling rates. A rate falls more slowly than it rises, because
	// the bitrate may go back up at any moment.
	rateUp, rateDown = 0.25, 0.15
	// meanSmoothing is the same factor for Means, which therefore cover about eight seconds.
	meanSmoothing = 0.06
	// After a pause of rateIdleTimeout, or after a period without subscribers, a layer restarts with a keyframe. That
	// keyframe is excluded from the measurement, because it is several times as large as the frames that follow.
	rateIdleTimeout = 2e9 // nanoseconds
	// A layer's first rate is computed only after rateSettle has passed and packets have arrived in at least
	// rateWindows measurement windows. A layer that is requested only briefly is not measured.
	rateSettle  = 1e9 // nanoseconds
	rateWindows = 3
	// packetOverhead is the per-packet overhead in bytes: the RTP header and extensions, encryption, UDP and IP.
	packetOverhead = 66
)

// Rates holds the bitrate of each individual spatial and temporal layer in bytes per second, including all headers. A
// layer that is not being sent keeps its last measured rate.
type Rates [relay.MaxSpatial][relay.MaxTemporal]float64

// meter measures the bitrates of a track's layers. It measures a layer only while all of its packets are arriving,
// which excludes periods in which the demand for it is changing or an upstream node omits some of its packets.
type meter struct {
	bytes   [relay.MaxSpatial * relay.MaxTemporal]atomic.Uint64
	partial [relay.MaxSpatial]atomic.Uint64 // per encoding, the number of packets preceded by omitted ones
	layered atomic.Bool                     // an encoding carries several spatial layers (SVC)
	demand  steadyDemand
	known   atomic.Pointer[measured]
	due     atomic.Int64 // time of the next measurement

	mu          sync.Mutex                                   // guards the fields below
	lastBytes   [relay.MaxSpatial * relay.MaxTemporal]uint64 // value of bytes at the last measurement
	lastPartial [relay.MaxSpatial]uint64                     // value of partial at the last measurement
	wanted      relay.LayerSet                               // layers wanted throughout the previous window
	spatial     [relay.MaxSpatial]spatialMeter
}

// measured holds a track's rates and the set of layers whose rate is known.
type measured struct {
	rates, means Rates
	known        relay.LayerSet
}

// steadyDemand records the layers currently requested from the source, and those requested continuously since the last
// measurement.
type steadyDemand struct{ always, now atomic.Uint32 }

func (a *steadyDemand) set(want relay.LayerSet) {
	a.now.Store(uint32(want))
	a.always.And(uint32(want))
}

// take returns the layers that were requested continuously, and starts a new measurement.
func (a *steadyDemand) take() relay.LayerSet {
	always := a.always.Load()
	for {
		now := a.now.Load()
		if a.always.Store(now); a.now.Load() == now {
			return relay.LayerSet(always)
		}
	}
}

func (m *meter) record(p *relay.Packet) {
	m.bytes[p.Spatial*relay.MaxTemporal+p.Temporal].Add(uint64(len(p.Payload) + packetOverhead))
	if p.Omitted > 0 {
		m.partial[p.Encoding].Add(1)
	}
	if p.Spatial != p.Encoding && !m.layered.Load() {
		m.layered.Store(true)
	}
}

// Rates returns each layer's rate as of the last time it was received in full, and the set of layers whose rate is
// known.
func (t *Track) Rates() (rates Rates, known relay.LayerSet) {
	now, m := t.now(), &t.meter
	if now >= m.due.Load() && m.mu.TryLock() {
		m.measure(now)
		m.mu.Unlock()
	}
	if r := m.known.Load(); r != nil {
		return r.rates, r.known
	}
	return Rates{}, relay.NoLayers
}

// Means returns each layer's long-term average rate, as of the last call to Rates. The averages start at zero.
func (t *Track) Means() Rates {
	if r := t.meter.known.Load(); r != nil {
		return r.means
	}
	return Rates{}
}

// measure updates the rates from the traffic since the last measurement. The caller must hold mu.
func (m *meter) measure(now int64) {
	var r measured
	if old := m.known.Load(); old != nil {
		r = *old
	}
	wanted, complete, before := m.demand.take(), m.complete(), m.wanted
	m.wanted = wanted
	for s := range m.spatial {
		w := window{
			demanded: wanted.HasSpatial(uint8(s)), complete: complete.HasSpatial(uint8(s)),
			wanted: wanted & before, // a layer that was only just requested may not have arrived yet
		}
		for t := range w.bytes {
			i := s*relay.MaxTemporal + t
			n := m.bytes[i].Load()
			w.bytes[t] = float64(n - m.lastBytes[i])
			m.lastBytes[i] = n
		}
		m.spatial[s].take(now, w, uint8(s), &r)
	}
	m.due.Store(now + rateInterval)
	m.known.Store(&r)
}

// complete returns the layers of all encodings that have had no omitted packets since the last measurement.
func (m *meter) complete() relay.LayerSet {
	set := relay.AllLayers
	for enc := range m.partial {
		n := m.partial[enc].Load()
		if n == m.lastPartial[enc] {
			continue
		}
		if m.lastPartial[enc] = n; m.layered.Load() {
			return relay.NoLayers
		}
		set &^= relay.Spatial(uint8(enc))
	}
	return set
}

// window describes the traffic of one spatial layer between two measurements.
type window struct {
	demanded bool           // at least one temporal layer was wanted throughout the window
	wanted   relay.LayerSet // layers wanted throughout this window and the previous one
	complete bool           // no packets of the encoding were omitted
	bytes    [relay.MaxTemporal]float64
}

// spatialMeter measures one spatial layer. The zero value represents a layer that is not being received.
type spatialMeter struct {
	at       int64 // time of the last measurement that saw packets
	demanded bool  // the layer has been wanted at some point since it started arriving
	// last is the most recent window. It is counted only once another window follows, because the layer may have
	// stopped partway through it.
	last window
	// The fields below accumulate the data for the next rate update.
	since int64
	n     int // number of windows
	bytes [relay.MaxTemporal]float64
	whole relay.LayerSet // layers that were received in full throughout
}

func (l *spatialMeter) take(now int64, w window, s uint8, r *measured) {
	received := 0.0
	for _, n := range w.bytes {
		received += n
	}
	switch {
	case received == 0 && l.demanded && !w.demanded: // the layer is no longer wanted
		*l = spatialMeter{}
	case received == 0: // no packets, but frames may be more than one window apart
	case l.at == 0 || now-l.at > rateIdleTimeout:
		*l = spatialMeter{at: now, demanded: w.demanded, since: now, whole: relay.AllLayers}
	default:
		l.countLast(s, w.complete, r)
		l.last, l.at, l.demanded = w, now, l.demanded || w.demanded
	}
}

// countLast adds the last window to the totals, now that the layer is known to have continued past it. The complete
// argument describes the following window, whose first packet reveals any packets omitted at the end of the last
// window.
func (l *spatialMeter) countLast(s uint8, complete bool, r *measured) {
	if l.at == l.since {
		return // no window has been recorded yet
	}
	complete = complete && l.last.complete
	for t, n := range l.last.bytes {
		l.bytes[t] += n
		if !complete && (n == 0 || !l.last.wanted.Has(s, uint8(t))) {
			l.whole &^= relay.Layer(s, uint8(t))
		}
	}
	l.n++
	elapsed, first := float64(l.at-l.since), r.known&relay.Spatial(s) == 0
	if elapsed < rateInterval || first && (elapsed < rateSettle || l.n < rateWindows) {
		return
	}
	for t := range l.bytes {
		layer := relay.Layer(s, uint8(t))
		if l.whole&layer == 0 {
			continue
		}
		got, share := l.bytes[t]/elapsed*1e9, rateDown
		switch {
		case r.known&layer == 0:
			share = 1
		case got > r.rates[s][t]:
			share = rateUp
		}
		smooth(&r.rates[s][t], got, elapsed, share)
		smooth(&r.means[s][t], got, elapsed, meanSmoothing)
		r.known |= layer
	}
	*l = spatialMeter{at: l.at, demanded: l.demanded, since: l.at, whole: relay.AllLayers}
}

// smooth moves rate towards got, which was measured over elapsed nanoseconds, by share per rateInterval.
func smooth(rate *float64, got, elapsed, share float64) {
	*rate += (got - *rate) * (1 - math.Pow(1-share, elapsed/rateInterval))
}
