// Package crosstalk removes a neighbour's voice from a microphone's audio, if the neighbour's own microphone has it
// too.
//
// Two speakers who say the same word together have similar levels and text, but not the same pitch. The package
// therefore compares harmonics (spectrum.go). It does no I/O.
package crosstalk

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	// maxSources limits the clips that are compared, loudest first.
	maxSources = 4
	// maxLag is how far the latencies of two clients can differ, in frames (400 ms).
	maxLag = 20
	// minAttenuation is how much weaker than the original a copy is (3 dB). Below it, the speaker could be either one.
	minAttenuation = 2
	// The mean similarity of n frames of two different voices stays below chanceSimilarity + chanceSpread/sqrt(n).
	chanceSimilarity = 0.15
	chanceSpread     = 2.0
	// A room prolongs a sound by reverbFrames, and makes it up to ownRatio (9 dB) stronger than predicted.
	reverbFrames = 15
	ownRatio     = 8
	// marginFrames are kept around the participant's own speech, for its consonants.
	marginFrames = 12
)

// Clip is the mono audio of one microphone.
type Clip struct {
	Start time.Time
	PCM   []int16
}

// Remove returns the audio of own with silence where it only repeats one of the others, or nil if nothing else
// remains. rate is a multiple of 4,000 Hz. The clips are not modified.
func Remove(own Clip, others []Clip, rate int) []int16 {
	if len(others) == 0 {
		return own.PCM
	}
	frames := analyse(own.PCM, rate)
	copied := make([]float64, len(frames)) // the power that the others explain
	for _, other := range loudest(others) {
		source := analyse(other.PCM, rate)
		if m := bestMatch(frames, source, int(own.Start.Sub(other.Start)/frameDuration)); m.confidence > 0 {
			m.predict(copied, source)
		}
	}
	if len(copied) == 0 || slices.Max(copied) == 0 {
		return own.PCM
	}
	var out []int16
	size := rate / framesPerSecond
	for i, f := range frames {
		if f.power > ownRatio*copied[i] {
			if out == nil {
				out = make([]int16, len(own.PCM))
			}
			from, to := max(0, i-marginFrames)*size, min((i+marginFrames)*size, len(out))
			copy(out[from:to], own.PCM[from:to])
		}
	}
	return out
}

func loudest(clips []Clip) (out []Clip) {
	order, energy := make([]int, len(clips)), make([]int64, len(clips))
	for i, c := range clips {
		order[i] = i
		for _, v := range c.PCM {
			energy[i] += int64(v) * int64(v)
		}
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(energy[b], energy[a]) })
	for _, i := range order[:min(len(order), maxSources)] {
		out = append(out, clips[i])
	}
	return out
}

// match says that frame i of a clip is frame i+offset of a source, with gain times its power.
type match struct {
	offset     int
	gain       float64
	confidence float64 // similarity beyond chance
}

func bestMatch(frames, source []frame, expected int) (best match) {
	vowel := meanPower(source) / 4
	var gains []float64
	for offset := expected - maxLag; offset <= expected+maxLag; offset++ {
		var sum float64
		gains = gains[:0]
		for i := max(0, -offset); i < min(len(frames), len(source)-offset); i++ {
			if a, b := &frames[i], &source[i+offset]; b.power > vowel && a.power < b.power {
				sum, gains = sum+a.similarity(b), append(gains, a.power/b.power)
			}
		}
		n := float64(max(1, len(gains)))
		if confidence := sum/n - chanceSimilarity - chanceSpread/math.Sqrt(n); confidence > best.confidence {
			slices.Sort(gains)
			best = match{offset, gains[len(gains)/2], confidence}
		}
	}
	if best.gain*minAttenuation > 1 {
		return match{}
	}
	return best
}

// predict raises each power to what the source would cause.
func (m match) predict(powers []float64, source []frame) {
	background := meanPower(source) / (4 * ownRatio)
	for i := range powers {
		peak := background
		for j := max(0, i+m.offset-reverbFrames); j < min(i+m.offset+3, len(source)); j++ {
			peak = max(peak, source[j].power)
		}
		powers[i] = max(powers[i], m.gain*peak)
	}
}

func meanPower(frames []frame) (mean float64) {
	for i := range frames {
		mean += frames[i].power / float64(len(frames))
	}
	return mean
}
