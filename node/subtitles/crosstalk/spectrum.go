package crosstalk

import (
	"math"
	"math/bits"
	"math/cmplx"
	"time"
)

const (
	framesPerSecond = 50
	frameDuration   = time.Second / framesPerSecond
	analysisRate    = 4000
	// fftSize (64 ms) resolves the harmonics of a deep voice.
	fftBits = 8
	fftSize = 1 << fftBits
	// envelopeBins on each side (94 Hz) are averaged to find the spectral envelope, which depends on the vowel and the
	// microphone rather than on the pitch.
	envelopeBins = 6
)

type frame struct {
	power float64
	// harmonics is the log spectrum without its envelope, scaled to a length of 1.
	harmonics [fftSize/2 - 2*envelopeBins]float32
}

// similarity is 1 for equal frames, and about 0 for unrelated ones.
func (f *frame) similarity(other *frame) float64 {
	var sum float32
	for i := range f.harmonics {
		sum += f.harmonics[i] * other.harmonics[i]
	}
	return float64(sum)
}

func analyse(pcm []int16, rate int) []frame {
	const hop = analysisRate / framesPerSecond
	factor := rate / analysisRate
	samples := make([]float64, len(pcm)/factor+fftSize)
	for i, v := range pcm { // averaging suffices, because both clips get the same aliases
		samples[i/factor+fftSize/2] += float64(v) / float64(factor)
	}
	frames := make([]frame, len(pcm)/factor/hop)
	for i := range frames {
		frames[i].set(spectrum(samples[i*hop:]))
	}
	return frames
}

func (f *frame) set(powers [fftSize / 2]float64) {
	for _, p := range powers[envelopeBins:] {
		f.power += p
	}
	floor := 1 + f.power/1e4 // the valleys below it are noise
	for i, p := range powers {
		powers[i] = math.Log(p + floor)
	}
	for i := range f.harmonics {
		var envelope float64
		for _, p := range powers[i:][:2*envelopeBins+1] {
			envelope += p / (2*envelopeBins + 1)
		}
		f.harmonics[i] = float32(powers[i+envelopeBins] - envelope)
	}
	length := float32(math.Sqrt(f.similarity(f)) + 1e-6)
	for i := range f.harmonics {
		f.harmonics[i] /= length
	}
}

var fftRoots = func() (r [fftSize]complex128) {
	for i := range r {
		r[i] = cmplx.Rect(1, -2*math.Pi*float64(i)/fftSize)
	}
	return r
}()

// spectrum applies a Hann window and a radix-2 FFT, and returns the power of each bin.
func spectrum(samples []float64) (powers [fftSize / 2]float64) {
	var x [fftSize]complex128
	for i := range x {
		x[bits.Reverse16(uint16(i))>>(16-fftBits)] = complex(samples[i]*(1-real(fftRoots[i]))/2, 0)
	}
	for half := 1; half < fftSize; half *= 2 {
		for start := 0; start < fftSize; start += 2 * half {
			for k := range half {
				even, odd := x[start+k], x[start+k+half]*fftRoots[k*fftSize/(2*half)]
				x[start+k], x[start+k+half] = even+odd, even-odd
			}
		}
	}
	for i := range powers {
		powers[i] = real(x[i])*real(x[i]) + imag(x[i])*imag(x[i])
	}
	return powers
}
