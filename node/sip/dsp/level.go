package dsp

import "math"

// Silence is the audio level of silence, in -dBov.
const Silence = 127

const (
	// speechRatio is the minimum power ratio of speech to background noise (10 dB).
	speechRatio = 10
	// minSpeechPower is the minimum power of speech (-60 dBov).
	minSpeechPower = 1e-6
	// backgroundRise is the maximum factor by which the noise estimate can grow per frame (3 dB per second).
	backgroundRise = 1.014
	// speechHangover is how long a pause still counts as speech, in frames.
	speechHangover = 15
)

// Detector measures the audio level of a stream and detects voice activity. Both go into the RFC 6464 header extension,
// which rooms use to find the loudest speakers.
type Detector struct {
	background float64 // noise floor: the minimum power over the last few seconds
	speech     int     // remaining hangover frames
}

// Measure returns the level of a frame in -dBov (0 loudest, 127 silence), and whether it is speech.
func (d *Detector) Measure(f *Frame) (level uint8, speech bool) {
	power := float64(power(f[:]))
	if d.background == 0 {
		d.background = power
	}
	d.background = max(1e-10, min(power, d.background*backgroundRise))
	if d.speech--; power > minSpeechPower && power > speechRatio*d.background {
		d.speech = speechHangover
	}
	return dBov(power), d.speech > 0
}

// dBov converts a mean square to a level in -dBov. A full-scale square wave is 0 dBov (RFC 6464, 3).
func dBov(power float64) uint8 {
	return uint8(max(0, min(math.Round(-10*math.Log10(power+1e-13)), Silence)))
}
