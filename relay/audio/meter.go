package audio

import (
	"cmp"
	"math"
	"sync/atomic"
)

// The default thresholds of active speaker detection. They match those of LiveKit's server.
const (
	// ThresholdDBov is the quietest level that counts as speech, in decibels below overload.
	ThresholdDBov = 35
	// MinActivePercent is the minimum percentage of packets in an interval that must contain speech. Anything shorter
	// is treated as a click.
	MinActivePercent = 40
	// Smoothing is the number of intervals over which the reported level is averaged.
	Smoothing = 2
	// levelSteps is the number of distinct levels reported. Coarse steps avoid sending clients an update for every
	// small change.
	levelSteps = 8
	// releaseIntervals is the number of intervals without speech after which a participant no longer counts as speaking,
	// however slowly the smoothed level decays. With the default thresholds, the loudest speech has decayed by then.
	releaseIntervals = 3
)

// Thresholds override ThresholdDBov, MinActivePercent and Smoothing, unless they are 0. They do not affect a Ranking,
// so that no setting can make a speaker inaudible.
type Thresholds struct {
	DBov, ActivePercent, Smoothing uint8
}

// NewMeter returns a Meter with the given thresholds. The zero Meter uses the defaults.
func NewMeter(t Thresholds) *Meter { return &Meter{thresholds: t} }

func (m *Meter) threshold() uint8 { return cmp.Or(m.thresholds.DBov, ThresholdDBov) }

// Meter measures the level of one audio track. Clients can report false levels, so levels are clamped to the range of
// speech and a constant level counts as silence (see Ranking). Observe may be called from any goroutine, but Evaluate
// from only one.
type Meter struct {
	loudest   atomic.Uint32 // 127 minus the loudest speech level (-dBov) in the interval
	active    atomic.Uint32 // packets with speech in the interval
	reference atomic.Uint32 // level at the last significant change (see variation)
	steady    atomic.Uint32 // packets since the last significant change in level

	thresholds Thresholds
	smoothed   float64
	quiet      int // intervals since the last one with speech
}

// steadyPackets is the number of 20 ms packets in steadyTimeout.
const steadyPackets = uint32(steadyTimeout / (20 * second / 1000))

// Observe records the level of one packet, in -dBov (0 is loudest, 127 is silence).
func (m *Meter) Observe(level uint8) {
	if around := int(m.reference.Load()); max(around-int(level), int(level)-around) >= variation {
		m.reference.Store(uint32(level))
		m.steady.Store(0)
	} else {
		m.steady.Add(1)
	}
	if level > m.threshold() {
		return
	}
	m.active.Add(1)
	v := uint32(127 - max(level, ceiling))
	for {
		old := m.loudest.Load()
		if v <= old || m.loudest.CompareAndSwap(old, v) {
			return
		}
	}
}

// Evaluate ends the current interval, given the number of packets expected in it. It returns the smoothed level, on a
// linear scale from 0 to 1 in steps of 1/8, and whether the participant is speaking.
func (m *Meter) Evaluate(expected int) (level float32, speaking bool) {
	loudest, active := m.loudest.Swap(0), int(m.active.Swap(0))

	var now float64
	m.quiet++
	if m.steady.Load() < steadyPackets && active > 0 && active*100 >= expected*int(cmp.Or(m.thresholds.ActivePercent, MinActivePercent)) {
		dBov := -(127 - float64(loudest))
		// Weight the level by the fraction of the interval that contained speech, so that a participant who has just
		// started speaking is not ranked above the others.
		weight := math.Min(1, float64(active)/float64(max(expected, 1)))
		now, m.quiet = math.Pow(10, dBov/20)*weight, 0
	}
	m.smoothed += (now - m.smoothed) * 2 / (float64(cmp.Or(m.thresholds.Smoothing, Smoothing)) + 1)
	// Levels are clamped to ceiling, so a louder threshold would never be reached.
	faint := m.smoothed < math.Pow(10, -float64(max(m.threshold(), ceiling))/20)/2
	if faint && m.quiet == 0 && m.thresholds.Smoothing > Smoothing {
		return 0, false // with heavy smoothing, the level takes several intervals to build up
	}
	if faint || m.quiet >= releaseIntervals {
		m.smoothed = 0
		return 0, false
	}
	q := math.Ceil(m.smoothed*levelSteps) / levelSteps
	return float32(math.Min(1, q)), true
}
