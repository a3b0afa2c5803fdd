// Package segmenttest provides audio that package segment takes for speech, for tests.
package segmenttest

import (
	"math"
	"sync"
	"time"

	"maille/node/sip/dsp"
)

// syllableFrames is the length of a syllable (240 ms).
const syllableFrames = 12

// Speech returns the 20 ms Opus payloads of a synthetic voice that talks for d without a pause, at about -20 dBov. The
// caller must not modify them.
func Speech(d time.Duration) [][]byte {
	payloads := make([][]byte, d/dsp.FrameTime)
	for i := range payloads {
		payloads[i] = syllable()[i%syllableFrames]
	}
	return payloads
}

// syllable is a vowel that swells and fades while its pitch falls.
var syllable = sync.OnceValue(func() (payloads [syllableFrames][]byte) {
	encoder, err := dsp.NewEncoder(dsp.Opus)
	if err != nil {
		panic(err)
	}
	var phase float64
	for i := range payloads {
		var frame dsp.Frame
		for j := range frame {
			progress := float64(i*dsp.FrameSize+j) / (syllableFrames * dsp.FrameSize)
			phase += 2 * math.Pi * (170 - 40*progress) / dsp.Rate
			for harmonic := 1.0; harmonic <= 6; harmonic++ {
				frame[j] += float32(0.16 * math.Sin(math.Pi*progress) * math.Sin(harmonic*phase) / harmonic)
			}
		}
		if payloads[i], err = encoder.Encode(nil, &frame); err != nil {
			panic(err)
		}
	}
	return payloads
})
