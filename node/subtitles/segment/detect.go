package segment

import (
	"math"
	"slices"
)

// The detector does not try to recognise a voice, which is the speech server's job: a lost "no" costs far more than a
// request for a cough. It passes every sound that rises above the background, lasts as long as a vowel, and fades. That
// only rules out what an open microphone sends all day, which is steady noise and clicks.

// class says how much a frame resembles speech.
type class int

const (
	quiet     class = iota
	loud            // above the background: a consonant or a click
	sustained       // loud for as long as a vowel
)

// bandCentres are the octaves that carry vowels, in Hz. Noise rarely masks all of them.
var bandCentres = [...]float64{250, 500, 1000, 2000}

const (
	// minBandRatio is how much stronger than its noise floor a band must be (7 dB).
	minBandRatio = 5
	// minBandPower is -73 dBov.
	minBandPower = 5e-8
	// A vowel stays within vowelRange (12 dB) for vowelFrames. A key press decays faster.
	vowelFrames = 4
	vowelRange  = 16
	// fadeRatio (6 dB) ends a syllable. A fan that starts does not fade.
	fadeRatio = 4
	// Sound more than 35 dB below the latest vowels is reverberation or breath. That reference falls by 10 dB a second.
	dynamicRange = 3000
	peakDecay    = 0.955
)

// recent holds the powers of the latest frames, newest last.
type recent [vowelFrames]float64

func (r *recent) add(power float64) (mean float64) {
	r[copy(r[:], r[1:])] = power
	for _, p := range r {
		mean += p / vowelFrames
	}
	return mean
}

// band is a second-order band-pass filter that is an octave wide.
type band struct {
	gain, a1, a2 float64
	z1, z2       float64
	powers       recent
	floor        noiseFloor
}

func newBand(centre float64, rate int) band {
	sin, cos := math.Sincos(2 * math.Pi * centre / float64(rate))
	alpha := sin / (2 * math.Sqrt2)
	return band{gain: alpha / (1 + alpha), a1: -2 * cos / (1 + alpha), a2: (1 - alpha) / (1 + alpha)}
}

func (b *band) power(frame []int16) (power float64) {
	for _, v := range frame {
		x := b.gain * float64(v) / math.MaxInt16
		y := x + b.z1
		b.z1, b.z2 = b.z2-b.a1*y, -x-b.a2*y
		power += y * y
	}
	return power / float64(len(frame))
}

type detector struct {
	bands      [len(bandCentres)]band
	powers     recent
	loudFrames int     // consecutive
	peak       float64 // of the latest vowels
	syllable   float64 // the highest power of the current one, or 0
}

func newDetector(rate int) (d detector) {
	for i, centre := range bandCentres {
		d.bands[i] = newBand(centre, rate)
	}
	return d
}

// classify also reports whether a syllable has just ended.
func (d *detector) classify(frame []int16) (kind class, faded bool) {
	d.peak *= peakDecay
	// The digital silence that fills a DTX gap says nothing about the background.
	if !slices.ContainsFunc(frame, func(v int16) bool { return v != 0 }) {
		d.loudFrames = 0
		return quiet, false
	}
	var total float64
	audible := false
	for i := range d.bands {
		b := &d.bands[i]
		power := b.power(frame)
		floor := b.floor.update(b.powers.add(power), frameDuration)
		total, audible = total+power, audible || power > max(minBandPower, minBandRatio*floor)
	}
	mean := d.powers.add(total)
	if faded = max(total, d.powers[vowelFrames-2]) < d.syllable/fadeRatio; faded {
		d.syllable = 0
	}
	if d.loudFrames++; !audible || total < d.peak/dynamicRange {
		d.loudFrames = 0
		return quiet, faded
	}
	if d.loudFrames < vowelFrames || slices.Max(d.powers[:]) > vowelRange*slices.Min(d.powers[:]) {
		return loud, faded
	}
	d.peak, d.syllable = max(d.peak, mean), max(d.syllable, mean)
	return sustained, faded
}
