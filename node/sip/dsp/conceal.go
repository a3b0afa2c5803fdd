package dsp

const (
	// Range of the pitch period of a voice, in samples (400 Hz down to 66 Hz).
	shortPeriod = Rate / 400
	longPeriod  = Rate / 66
	// minCorrelation is the squared correlation above which one audio segment can stand in for another.
	minCorrelation = 0.6
	// quietPower is the power below which any segment can stand in for any other (-50 dBov).
	quietPower = 1e-5
	// crossfadeSize is the length of a crossfade, in samples (5 ms).
	crossfadeSize = Rate / 200
)

// period finds the lag between minLag and maxLag at which the segment s[from:from+size] best matches the signal. It
// returns that lag and the squared correlation. It searches backwards if back is true.
func period(s []float32, from, size, minLag, maxLag int, back bool) (lag int, correlation float32) {
	at := func(lag int) []float32 {
		if back {
			return s[from-lag : from-lag+size]
		}
		return s[from+lag : from+lag+size]
	}
	segment := s[from : from+size]
	try := func(l, step int) {
		other := at(l)
		var sum, a, b float32
		for i := 0; i < size; i += step {
			sum += segment[i] * other[i]
			a += segment[i] * segment[i]
			b += other[i] * other[i]
		}
		if sum > 0 {
			if c := sum * sum / (a*b + 1e-12); c > correlation {
				lag, correlation = l, c
			}
		}
	}
	lag = minLag
	for l := minLag; l <= maxLag; l += 6 { // speech has little energy above 4 kHz
		try(l, 6)
	}
	around := lag
	correlation = 0
	for l := max(minLag, around-5); l <= min(maxLag, around+5); l++ {
		try(l, 3)
	}
	return lag, correlation
}

// repeat fills s[at:] by repeating the last pitch period, fading by 2.5 dB every 10 ms. done is the number of samples
// before at that were generated the same way.
func repeat(s []float32, at, lag, done int) {
	fade, step := float32(lag)*0.25/(Rate/100), float32(0)
	if done == 0 { // avoid a discontinuity where the repetition starts
		step = s[at-1] - s[at-1-lag]
	}
	for i := at; i < len(s); i++ {
		s[i] = s[i-lag]*(1-fade*min(1, float32(done)/float32(lag))) + step
		step *= 0.95
		done++
	}
}

// power returns the mean square of the samples.
func power(s []float32) float32 {
	return dot(s, s) / float32(len(s))
}

// crossfade fades linearly between the segments from and to, over their full length, and writes the result to out.
func crossfade(out, from, to []float32) {
	by := 1 / float32(len(out))
	for i := range out {
		share := (float32(i) + 0.5) * by
		out[i] = from[i]*(1-share) + to[i]*share
	}
}
