// Package audio uses RFC 6464 audio levels to detect active speakers, measure their volume and select the loudest
// speakers in a room. The levels are carried in a header extension, so this also works for end-to-end encrypted audio.
// Nodes that receive the same packets reach the same result.
package audio

import (
	"math"
	"sync/atomic"
)

// Active speaker detection thresholds. They match those of LiveKit's server.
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
)

// Meter measures the level of one audio track. Clients can report false levels, so levels are clamped to the range of
// speech and a constant level counts as silence (see Ranking). Observe may be called from any goroutine, but Evaluate
// from only one.
type Meter struct {
	loudest   atomic.Uint32 // 127 minus the loudest speech level (-dBov) in the interval
	active    atomic.Uint32 // packets with speech in the interval
	reference atomic.Uint32 // level at the last significant change (see variation)
	steady    atomic.Uint32 // packets since the last significant change in level

	smoothed float64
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
	if level > ThresholdDBov {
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
	if m.steady.Load() < steadyPackets && active > 0 && active*100 >= expected*MinActivePercent {
		dBov := -(127 - float64(loudest))
		// Weight the level by the fraction of the interval that contained speech, so that a participant who has just
		// started speaking is not ranked above the others.
		weight := math.Min(1, float64(active)/float64(max(expected, 1)))
		now = math.Pow(10, dBov/20) * weight
	}
	m.smoothed += (now - m.smoothed) * 2 / (Smoothing + 1)
	if m.smoothed < math.Pow(10, -ThresholdDBov/20.0)/2 {
		m.smoothed = 0
		return 0, false
	}
	q := math.Ceil(m.smoothed*levelSteps) / levelSteps
	return float32(math.Min(1, q)), true
}
