package dsp

import (
	"math"
	"strings"
)

// keypad lists the DTMF digits row by row.
const keypad = "123a456b789c*0#d"

// dtmfFrequencies holds the frequencies of the keypad's four rows and four columns, in Hz (ITU-T Q.23).
var dtmfFrequencies = [...]float64{697, 770, 852, 941, 1209, 1336, 1477, 1633}

const keypadRows, keypadColumns = 4, 4

// DTMFTone fills f with the given frame of a digit's tone.
func DTMFTone(digit byte, frame int, f *Frame) {
	i := strings.IndexByte(keypad, digit)
	low, high := dtmfFrequencies[i/keypadColumns], dtmfFrequencies[keypadRows+i%keypadColumns]
	for k := range f {
		at := 2 * math.Pi * float64(frame*FrameSize+k) / Rate
		f[k] = float32(0.2*math.Sin(low*at) + 0.2*math.Sin(high*at))
	}
}

// The detector measures a 20 ms Hann window every 5 ms, at 8 kHz.
const (
	toneRate   = 8000
	toneWindow = toneRate / 50
	toneHop    = toneRate / 200
	decimation = Rate / toneRate
)

// The limits lie between what a receiver must accept and what it must reject in ITU-T Q.24, table A-1.
const (
	// minTonePower is -36 dBm0 for each frequency. Q.24 accepts -25 dBm0 and rejects -55 dBm0.
	minTonePower = 6e-5
	// The row may be 9.5 dB stronger than the column, and the column 7 dB stronger than the row. Q.24 accepts 8 and 6 dB.
	maxRowTwist    = 8.9
	maxColumnTwist = 5
	// frequencyTolerance is relative. Q.24 accepts 1.5% and rejects 3.5%.
	frequencyTolerance = 0.025
	// onsetHops is the number of consecutive windows that make a digit. Q.24 accepts 40 ms, which fills 6 windows, and
	// rejects 23 ms, which fills 4.
	onsetHops = 5
	// releaseHops is the number of consecutive windows without the tone that end a digit. Q.24 bridges an interruption
	// of 10 ms and separates digits at 40 ms.
	releaseHops = 6
	// minPurity is the share of the power that the two frequencies must have in each window of the onset, and
	// peakPurity in the best one. They reject speech and music, which have further harmonics.
	minPurity  = 0.85
	peakPurity = 0.94
	// releaseLevel is the share of its initial power below which a tone has stopped (-8 dB). Q.24 tolerates an echo at -10 dB.
	releaseLevel = 0.16
	// repeatRise is how much the power must rise for the same digit to count again (6 dB), so that a fading tone counts once.
	repeatRise = 4
	// maxBridgedLoss is the longest packet loss across which a tone continues, in samples (60 ms).
	maxBridgedLoss = 3 * FrameSize
)

// probeOffsets are the relative frequencies at which a tone is measured. It is within the tolerance if it is stronger at
// the nominal frequency than at the outer two, and its power is the maximum of the inner three.
var probeOffsets = [...]float64{-2 * frequencyTolerance, -0.015, 0, 0.015, 2 * frequencyTolerance}

var (
	hann                = hannWindow()
	nominal, offNominal = goertzelCoefficients()
)

// hannWindow returns weights that sum to 1.
func hannWindow() (w [toneWindow]float32) {
	for i := range w {
		w[i] = float32(1-math.Cos(2*math.Pi*(float64(i)+0.5)/toneWindow)) / toneWindow
	}
	return w
}

// filterBank holds one value for each of the Goertzel filters that run together.
type filterBank [len(dtmfFrequencies)]float32

// goertzelCoefficients returns the filters for the DTMF frequencies, and for the probeOffsets of each.
func goertzelCoefficients() (nominal filterBank, offNominal [len(dtmfFrequencies)]filterBank) {
	coefficient := func(hz float64) float32 { return float32(2 * math.Cos(2*math.Pi*hz/toneRate)) }
	for i, hz := range dtmfFrequencies {
		nominal[i] = coefficient(hz)
		for j, offset := range probeOffsets {
			offNominal[i][j] = coefficient(hz * (1 + offset))
		}
	}
	return nominal, offNominal
}

// goertzel returns the mean square of the sine wave at each filter's frequency. x has been weighted with hann.
func goertzel(x *[toneWindow]float32, coefficients *filterBank) (power filterBank) {
	var s1, s2 filterBank
	for n := 0; n < len(x); n += 2 { // two samples per pass, so that s1 and s2 need not be swapped
		for i, c := range coefficients {
			s2[i] = x[n] + c*s1[i] - s2[i]
			s1[i] = x[n+1] + c*s2[i] - s1[i]
		}
	}
	for i, c := range coefficients {
		power[i] = 2 * (s1[i]*s1[i] + s2[i]*s2[i] - c*s1[i]*s2[i])
	}
	return power
}

// toneMeasurement describes one window.
type toneMeasurement struct {
	digit  byte    // digit of the strongest row and column; 0 for silence
	power  float32 // of that row and column
	purity float32 // their share of the total power; 0 if their level, twist or frequency is out of limits
}

func measureTones(samples *[toneWindow]float32) (m toneMeasurement) {
	var x [toneWindow]float32
	var total float32
	for i, v := range samples {
		x[i] = v * hann[i]
		total += v * x[i]
	}
	if total < minTonePower {
		return m
	}
	power := goertzel(&x, &nominal)
	row, column := strongest(power[:keypadRows]), strongest(power[keypadRows:])
	m.digit, m.power = keypad[row*keypadColumns+column], power[row]+power[keypadRows+column]
	if m.power < total/2 { // nearly all speech ends here
		return m
	}
	low, high := tonePower(&x, row), tonePower(&x, keypadRows+column)
	if min(low, high) >= minTonePower && low <= high*maxRowTwist && high <= low*maxColumnTwist {
		m.purity = (low + high) / total
	}
	return m
}

func strongest(power []float32) (best int) {
	for i, p := range power {
		if p > power[best] {
			best = i
		}
	}
	return best
}

// tonePower returns the power of the tone near one of dtmfFrequencies, or 0 if its frequency is out of tolerance.
func tonePower(x *[toneWindow]float32, frequency int) float32 {
	p := goertzel(x, &offNominal[frequency])
	if max(p[0], p[4]) > p[2] {
		return 0
	}
	return max(p[1], p[2], p[3])
}

// toneDetector finds DTMF digits in decoded audio.
type toneDetector struct {
	report func(digit byte, now int64)

	window [toneWindow]float32
	filled int     // samples in window
	sum    float32 // of the input samples that make up the next sample of window
	summed int

	candidate byte // digit in the latest windows
	hops      int  // number of those windows
	purity    float32

	digit    byte    // latest reported digit
	sounding bool    // its tone has not ended
	level    float32 // its power when it was reported
	trough   float32 // its lowest power since then
	missing  int     // consecutive windows without it
}

// write analyses the next samples, and reports whether they contain the tone of a reported digit.
func (d *toneDetector) write(pcm []float32, now int64) (tone bool) {
	tone = d.sounding
	for _, v := range pcm {
		d.sum += v // averaging is a sufficient low-pass filter, because aliases only lower the purity
		if d.summed++; d.summed < decimation {
			continue
		}
		d.window[d.filled], d.sum, d.summed = d.sum/decimation, 0, 0
		if d.filled++; d.filled == toneWindow {
			d.step(measureTones(&d.window), now)
			d.filled = copy(d.window[:], d.window[toneHop:])
			tone = tone || d.sounding
		}
	}
	return tone
}

// skip accounts for n samples that were lost, or that the sender left out as silence.
func (d *toneDetector) skip(n int, lost bool, now int64) {
	if lost && n <= maxBridgedLoss {
		d.filled = 0 // a window across the gap would have a phase jump
		return
	}
	var silence Frame
	for n = min(n, maxBridgedLoss); n > 0; n -= FrameSize { // that much silence ends any tone
		d.write(silence[:min(n, FrameSize)], now)
	}
}

func (d *toneDetector) step(m toneMeasurement, now int64) {
	var power float32 // of the latest digit
	if m.digit == d.digit {
		power = m.power
	}
	d.trough = min(d.trough, power)
	if d.missing++; power > d.level*releaseLevel {
		d.missing = 0
	}
	d.sounding = d.sounding && d.missing < releaseHops

	if m.digit != d.candidate || m.purity < minPurity {
		d.candidate, d.hops, d.purity = m.digit, 0, 0
	}
	if m.purity < minPurity {
		return
	}
	d.hops, d.purity = d.hops+1, max(d.purity, m.purity)
	if d.hops < onsetHops || d.purity < peakPurity || m.digit == d.digit && (d.sounding || m.power < d.trough*repeatRise) {
		return
	}
	d.digit, d.sounding, d.level, d.trough, d.missing = m.digit, true, m.power, m.power, 0
	d.report(m.digit, now)
}
