package dsp

import "math"

const (
	// taps is the filter length, in samples at the lower rate. The filter delays audio by half that length, which is 2
	// ms at 8 kHz.
	taps = 32
	// beta is the Kaiser window parameter. It attenuates images and aliases by 70 dB.
	beta = 6.8
)

// lowPass returns the coefficients of a low-pass filter for resampling by the given factor. The coefficients sum to 1.
func lowPass(factor int) []float32 {
	n := taps * factor
	h, sum := make([]float64, n), 0.0
	for i := range h {
		x := (float64(i) - float64(n-1)/2) / float64(factor)
		edge := 2 * (float64(i) + 0.5) / float64(n)
		h[i] = math.Sin(math.Pi*x) / (math.Pi * x) * bessel(beta*math.Sqrt(edge*(2-edge))) // x is never 0, because n is even
		sum += h[i]
	}
	out := make([]float32, n)
	for i := range h {
		out[i] = float32(h[i] / sum)
	}
	return out
}

// bessel is the modified Bessel function of the first kind and order 0.
func bessel(x float64) float64 {
	sum, term := 1.0, 1.0
	for k := 1.0; term > sum*1e-9; k++ {
		term *= x / 2 / k * x / 2 / k
		sum += term
	}
	return sum
}

// upsampler raises the sample rate by an integer factor.
type upsampler struct {
	phases [][taps]float32 // polyphase filter: one phase per output sample, newest input first
	past   [2 * taps]float32
	at     int
}

func newUpsampler(factor int) *upsampler {
	h, u := lowPass(factor), &upsampler{phases: make([][taps]float32, factor)}
	for i, v := range h {
		u.phases[i%factor][i/factor] = v * float32(factor)
	}
	return u
}

// write writes the output samples for one input sample to out, and returns the remainder of out.
func (u *upsampler) write(sample float32, out []float32) []float32 {
	u.at = (u.at + taps - 1) % taps
	u.past[u.at], u.past[u.at+taps] = sample, sample // stored twice, so that the newest taps samples are contiguous
	window := u.past[u.at : u.at+taps]
	for i := range u.phases {
		out[i] = dot(u.phases[i][:], window)
	}
	return out[len(u.phases):]
}

// downsampler lowers the sample rate by an integer factor.
type downsampler struct {
	filter []float32
	window []float32 // the newest len(filter) samples, followed by space for one frame
}

func newDownsampler(factor int) *downsampler {
	h := lowPass(factor)
	return &downsampler{filter: h, window: make([]float32, len(h)+FrameSize)}
}

// read fills out with a frame at the lower rate.
func (d *downsampler) read(f *Frame, out []float32) {
	n := len(d.filter)
	copy(d.window, d.window[FrameSize:])
	copy(d.window[n:], f[:])
	factor := n / taps
	for i := range out {
		out[i] = dot(d.filter, d.window[(i+1)*factor:]) // the filter is symmetric
	}
}

func dot(a, b []float32) float32 {
	b = b[:len(a)]
	var s0, s1, s2, s3 float32
	for i := 0; i+4 <= len(a); i += 4 { // lengths are multiples of 4
		s0 += a[i] * b[i]
		s1 += a[i+1] * b[i+1]
		s2 += a[i+2] * b[i+2]
		s3 += a[i+3] * b[i+3]
	}
	return s0 + s1 + s2 + s3
}

// resample converts a whole recording to Rate, by an arbitrary factor.
func resample(in []float32, rate int) []float32 {
	if rate == Rate {
		return in
	}
	const steps = 512 // interpolation steps between two samples
	h := lowPass(steps)
	// The filter spans taps samples of the lower rate, so downsampling stretches it over more input samples.
	stretch := max(1, float64(rate)/Rate)
	reach, gain := taps/2*stretch, float32(steps/stretch)
	out := make([]float32, int64(len(in))*Rate/int64(rate))
	for i := range out {
		start := float64(i)*float64(rate)/Rate - reach
		for from := max(0, int(math.Ceil(start))); from < len(in); from++ {
			j := int((float64(from) - start) * steps / stretch)
			if j >= len(h) {
				break
			}
			out[i] += in[from] * h[j] * gain
		}
	}
	return out
}
