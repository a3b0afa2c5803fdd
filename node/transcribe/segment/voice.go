package segment

import "math"

// class says how much a frame resembles speech. Each class implies the previous ones, except quiet.
type class int

const (
	quiet    class = iota
	loud           // above the noise floor: a consonant, a click or a gust
	periodic       // with a pitch: a vowel, a beep or hum
	vocal          // with a pitch and a level that both change, as only those of a voice do
)

// The detector works at 8 kHz. Sizes and periods are in samples at that rate.
const (
	analysisRate = 8000
	hopSize      = analysisRate / 50
	windowSize   = 3 * hopSize / 2
	minPeriod    = analysisRate / 400
	maxPeriod    = analysisRate / 65
	// mainsPeriod is a whole number of periods of both 50 and 60 Hz.
	mainsPeriod = analysisRate / 10
	// highPassPole places the cutoff near 250 Hz. Rumble below it correlates with itself by chance.
	highPassPole = 0.82
)

const (
	// minCorrelation is the normalised autocorrelation of a periodic frame. Broadband noise stays below 0.4.
	minCorrelation = 0.55
	// Below clearCorrelation, noise or a click may have shifted the measured period.
	clearCorrelation = 0.65
	// humRatio is the share of that correlation which hum still has after mainsPeriod.
	humRatio = 0.85
	// maxPitchStep is how much a voice's period changes from one frame to the next.
	maxPitchStep = 0.15
	// maxPowerDrop is how much a vowel fades from one frame to the next (6 dB). The ringing of a key fades faster.
	maxPowerDrop = 4
	// A sound that starts with a jump of suddenRise (15 dB) may be a click, unless it lasts for minPeriodicFrames.
	suddenRise        = 30
	minPeriodicFrames = 3
	// A vowel lasts for minVowelFrames, during which its period varies by 3% and its power by 2 dB.
	minVowelFrames = 4
	minPitchRange  = 1.03
	minPowerRange  = 1.6
	// Sound more than 30 dB below the latest vowels is reverberation or breath. That reference falls by 10 dB a second.
	dynamicRange = 1000
	peakDecay    = 0.955
)

// extent is the range of a series of positive values.
type extent struct{ low, high float64 }

func (e *extent) add(v float64) {
	if e.low == 0 {
		e.low = v
	}
	e.low, e.high = min(e.low, v), max(e.high, v)
}

func (e extent) spans(ratio float64) bool { return e.high > e.low*ratio }

// pitchTrack describes consecutive frames with a continuous pitch.
type pitchTrack struct {
	frames          int
	sudden          bool
	period          float64 // of the latest frame
	periods, powers extent
}

// detector is a voice activity detector that looks for vowels.
type detector struct {
	history [mainsPeriod + windowSize]float32 // high-pass filtered, newest last
	input   float32                           // the filter's previous input
	floor   noiseFloor
	power   float64 // of the latest frame
	peak    float64
	track   pitchTrack
}

func (d *detector) classify(frame []int16) class {
	power, previous := d.write(frame), d.power
	d.power = power
	d.peak *= peakDecay
	// The digital silence that fills a gap says nothing about the noise floor.
	if power == 0 || !d.floor.exceeded(power, frameDuration) || power < d.peak/dynamicRange {
		d.track = pitchTrack{}
		return quiet
	}
	t := &d.track
	if power < previous/maxPowerDrop {
		*t = pitchTrack{}
		return loud
	}
	t.period = d.findPeriod(int(t.period*(1-maxPitchStep)), int(t.period*(1+maxPitchStep))+1)
	if t.period == 0 {
		// The first frame is left out of the ranges, because even a steady tone fills only a part of it.
		*t = pitchTrack{frames: 1, period: d.findPeriod(minPeriod, maxPeriod), sudden: power > suddenRise*previous}
		return loud
	}
	t.frames++
	if d.correlation(int(t.period+0.5)) >= clearCorrelation {
		t.periods.add(t.period)
		t.powers.add(power)
	}
	if t.frames < minPeriodicFrames && t.sudden {
		return loud
	}
	if t.frames < minVowelFrames || !t.periods.spans(minPitchRange) || !t.powers.spans(minPowerRange) {
		return periodic
	}
	d.peak = max(d.peak, power)
	return vocal
}

// write adds a frame to the history, and returns its power after filtering, or 0 for digital silence.
func (d *detector) write(frame []int16) float64 {
	start := copy(d.history[:], d.history[hopSize:])
	factor := len(frame) / hopSize
	var bits int16
	for i := range hopSize {
		var x float32
		for _, v := range frame[i*factor:][:factor] { // averaging suffices, because aliases keep the period
			x += float32(v)
			bits |= v
		}
		x /= float32(factor) * math.MaxInt16
		d.history[start+i] = x - d.input + highPassPole*d.history[start+i-1]
		d.input = x
	}
	added := d.history[start:]
	if bits == 0 {
		clear(added) // the filter would decay into denormal numbers, which are slow
	}
	var energy float32
	for _, v := range added {
		energy += v * v
	}
	return float64(energy) / hopSize
}

// findPeriod returns the pitch period between from and to, or 0 if there is none or it is that of mains hum.
func (d *detector) findPeriod(from, to int) (period float64) {
	from, to = max(from, minPeriod), min(to, maxPeriod)
	best := minCorrelation
	before, at := d.correlation(from-1), d.correlation(from)
	for lag := from; lag <= to; lag++ {
		after := d.correlation(lag + 1)
		// Multiples of the period correlate about as well as the period itself, so a later peak must be clearly higher.
		if at > before && at >= after && at > best && (period == 0 || at > 1.1*best) {
			best, period = at, float64(lag)+(after-before)/(2*(2*at-before-after)) // vertex of the parabola
		}
		before, at = at, after
	}
	if d.correlation(mainsPeriod) > humRatio*best {
		return 0
	}
	return period
}

// correlation compares the latest window with the one lag samples earlier. The result is between -1 and 1.
func (d *detector) correlation(lag int) float64 {
	earlier := d.history[mainsPeriod-lag:][:windowSize]
	var xy, xx, yy float32
	for i, x := range d.history[mainsPeriod:] {
		y := earlier[i]
		xy, xx, yy = xy+x*y, xx+x*x, yy+y*y
	}
	// Dividing by the arithmetic mean penalises a fast decay, such as the ringing of a key.
	return 2 * float64(xy) / (float64(xx+yy) + 1e-12)
}
