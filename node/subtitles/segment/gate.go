package segment

import (
	"math"
	"slices"
	"time"
)

const (
	// minSpeechPower is -65 dBov. Browsers' gain control brings speech to about -25 dBov.
	minSpeechPower = 3e-7
	// minSpeechRatio is how much stronger than the noise floor speech must be (4 dB).
	minSpeechRatio = 2.5
	// floorWindow is long enough to contain a dip between two words.
	floorWindow = time.Second
	// holdDuration is the lead-in plus 80 ms in which the decoder converges after a reset (RFC 7845, 4.6).
	holdDuration = leadInDuration + 80*time.Millisecond
)

// noiseFloor is the minimum power in the current and the previous floorWindow. It starts at zero, because a track may
// start in the middle of a word.
type noiseFloor struct {
	current, previous float64
	age               time.Duration // of current
}

// update adds a measurement that covers d, and returns the floor.
func (f *noiseFloor) update(power float64, d time.Duration) float64 {
	if f.age += d; f.age >= floorWindow {
		*f = noiseFloor{current: power, previous: f.current}
	}
	f.current = min(f.current, power)
	return min(f.current, f.previous)
}

// gate keeps quiet packets from the decoder. It holds the latest of them, which become the lead-in if speech follows.
type gate struct {
	floor   noiseFloor
	held    []packet
	span    time.Duration // of held
	skipped bool          // packets before held were never decoded
}

// loud reports whether a packet may contain speech.
func (g *gate) loud(p packet) bool {
	if !p.HasLevel {
		return !opusInactive(p.Payload)
	}
	power := math.Pow(10, -float64(p.Level)/10)
	return power > max(minSpeechPower, minSpeechRatio*g.floor.update(power, p.span()))
}

func (g *gate) hold(p packet) {
	g.held, g.span = append(g.held, p), g.span+p.span()
	for g.span-g.held[0].span() >= holdDuration {
		g.span -= g.held[0].span()
		g.held, g.skipped = slices.Delete(g.held, 0, 1), true
	}
}

// take removes the held packets. They are valid until the next call of hold.
func (g *gate) take() (held []packet, skipped bool) {
	held, skipped = g.held, g.skipped
	g.held, g.span, g.skipped = g.held[:0], 0, false
	return held, skipped
}
