package score

import (
	"math"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// VoicedRate is the sample rate that FindVoiced takes, in Hz.
	VoicedRate = 8000
	frameTime  = 0.02
	frameSize  = VoicedRate * frameTime

	// A voiced frame has a pitch in this range (Hz), a normalised autocorrelation of at least minPeriodicity, and at
	// most voicedRange (25 dB) less power than the loud frames of its recording.
	minPitch, maxPitch = 70, 400
	minPeriodicity     = 0.6
	voicedRange        = 316

	// unwrittenTime is how much voiced audio makes a stretch of speech: about five words, and more than an "euh".
	unwrittenTime = 1.0
	// stretchPause ends a stretch.
	stretchPause = 0.5
	// timeTolerance allows for the delay from the microphone to the node, and for a model's imprecise word times.
	timeTolerance = 0.3
)

// Voiced lists the times of the 20 ms frames that hold a voice, in ascending order. It is independent of the node's
// detector and of any model.
type Voiced []float64

// FindVoiced analyses one recording, which starts at the given time.
func FindVoiced(pcm []int16, start float64) (voiced Voiced) {
	var powers []float64
	for i := 0; i+frameSize+VoicedRate/minPitch <= len(pcm); i += frameSize {
		powers = append(powers, product(pcm[i:], pcm[i:]))
	}
	if len(powers) == 0 {
		return nil
	}
	loud := slices.Sorted(slices.Values(powers))[len(powers)*95/100]
	for i, power := range powers {
		if power > loud/voicedRange && isPeriodic(pcm[i*frameSize:], power) {
			voiced = append(voiced, start+(float64(i)+0.5)*frameTime)
		}
	}
	return voiced
}

// product returns the scalar product of the first frames of a and b.
func product(a, b []int16) float64 {
	var sum int64
	for i, v := range a[:frameSize] {
		sum += int64(v) * int64(b[i])
	}
	return float64(sum)
}

func isPeriodic(pcm []int16, power float64) bool {
	decorrelated := false // rumble correlates at every short lag, without having a period
	for lag := 1; lag <= VoicedRate/minPitch; lag++ {
		correlation := product(pcm, pcm[lag:]) / math.Sqrt(power*product(pcm[lag:], pcm[lag:]))
		decorrelated = decorrelated || correlation < 0
		if decorrelated && lag >= VoicedRate/maxPitch && correlation >= minPeriodicity {
			return true
		}
	}
	return false
}

// Spread estimates when each word of a segment ends. It shares out the segment's voiced frames, or else its duration,
// by the number of letters.
func (v Voiced) Spread(words []string, segment Span) (ends []float64) {
	first, _ := slices.BinarySearch(v, segment.Start)
	last, _ := slices.BinarySearch(v, segment.End)
	letters, total := 0, utf8.RuneCountInString(strings.Join(words, ""))
	for _, word := range words {
		letters += utf8.RuneCountInString(word)
		if first < last {
			ends = append(ends, v[first+((last-first)*letters-1)/total]+frameTime/2)
		} else {
			ends = append(ends, segment.Start+(segment.End-segment.Start)*float64(letters)/float64(total))
		}
	}
	return ends
}

// Unwritten returns the stretches of speech outside all the given segments.
func (v Voiced) Unwritten(segments []Span) (stretches []Span) {
	outside := slices.DeleteFunc(slices.Clone(v), func(at float64) bool {
		return slices.ContainsFunc(segments, Span{at - timeTolerance, at + timeTolerance}.overlaps)
	})
	for len(outside) > 0 {
		n := 1
		for n < len(outside) && outside[n]-outside[n-1] <= stretchPause {
			n++
		}
		if float64(n)*frameTime >= unwrittenTime {
			stretches = append(stretches, Span{outside[0] - frameTime/2, outside[n-1] + frameTime/2})
		}
		outside = outside[n:]
	}
	return stretches
}
