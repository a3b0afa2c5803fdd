package prompts

import (
	"math"

	"maille/node/sip/dsp"
)

// notes holds the melody in semitones above middle C, one note every 600 ms. The constant rest marks a pause.
const rest = -100

var notes = []int{0, 7, 12, 16, 14, 12, 7, rest, 5, 9, 12, 17, 16, 12, 9, rest, rest, rest}

// melody synthesizes the hold music: soft tones that decay like those of a music box, at pitches that phone lines carry
// well.
func melody() dsp.Clip {
	const (
		apart  = dsp.Rate * 6 / 10
		volume = 0.06 // -27 dBov
	)
	tones := make([]float64, len(notes)*apart)
	for i, note := range notes {
		if note == rest {
			continue
		}
		pitch := 261.6 * math.Exp2(float64(note)/12)
		for j := range min(3*apart, len(tones)-i*apart) {
			t := float64(j) / dsp.Rate
			strike := min(1, t/0.01) * math.Exp(-3*t) * min(1, float64(3*apart-j)/apart)
			tones[i*apart+j] += volume * strike * (math.Sin(2*math.Pi*pitch*t) + 0.3*math.Sin(4*math.Pi*pitch*t))
		}
	}
	clip := make(dsp.Clip, len(tones))
	for i, v := range tones {
		clip[i] = int16(v * 32767)
	}
	return clip
}
