package dsp

import "math"

// G.722 splits 16 kHz audio into two sub-bands and encodes the prediction error in each, with 6 bits for the lower band
// and 2 bits for the higher band. Tables and steps are named as in ITU-T G.722.

// band is the state of one sub-band: a predictor with two poles and six zeros, and the quantizer step size.
type band struct {
	scale     int // logarithm of the step size
	step      int
	predicted int    // predicted sample
	zeros     int    // contribution of the zeros to the prediction
	a         [2]int // pole coefficients
	b         [6]int // zero coefficients
	r         [2]int // most recent reconstructed samples
	p         [2]int // most recent partially reconstructed samples
	d         [6]int // most recent difference signals
}

// Inverse quantizer tables for 6, 4 and 2 bits, and the amount that each code adds to the logarithm of the step size.
var (
	qm6 = [64]int{
		-136, -136, -136, -136, -24808, -21904, -19008, -16704, -14984, -13512, -12280, -11192, -10232, -9360, -8576, -7856,
		-7192, -6576, -6000, -5456, -4944, -4464, -4008, -3576, -3168, -2776, -2400, -2032, -1688, -1360, -1040, -728,
		24808, 21904, 19008, 16704, 14984, 13512, 12280, 11192, 10232, 9360, 8576, 7856, 7192, 6576, 6000, 5456,
		4944, 4464, 4008, 3576, 3168, 2776, 2400, 2032, 1688, 1360, 1040, 728, 432, 136, -432, -136,
	}
	qm4 = [16]int{0, -20456, -12896, -8968, -6288, -4240, -2584, -1200, 20456, 12896, 8968, 6288, 4240, 2584, 1200, 0}
	wl4 = [16]int{-60, 3042, 1198, 538, 334, 172, 58, -30, 3042, 1198, 538, 334, 172, 58, -30, -60}
	qm2 = [4]int{-7408, -1616, 7408, 1616}
	wh2 = [4]int{798, -214, 798, -214}

	// q6 holds the quantizer decision levels of the lower band.
	q6 = [30]int{
		0, 35, 72, 110, 150, 190, 233, 276, 323, 370, 422, 473, 530, 587, 650,
		714, 786, 858, 940, 1023, 1121, 1219, 1339, 1458, 1612, 1765, 1980, 2195, 2557, 2919,
	}
	// ilb holds the fractional powers of 2 from 1 to 2, scaled by 2048.
	ilb [32]int
	// qmf holds half the coefficients of the symmetric quadrature mirror filter that splits and recombines the bands.
	qmf = [12]int{3, -11, 12, 32, -210, 951, 3876, -805, 362, -156, 53, -11}
)

func init() {
	for i := range ilb {
		ilb[i] = int(math.Round(2048 * math.Exp2(float64(i)/32)))
	}
}

func clip16(v int) int { return max(-32768, min(v, 32767)) }

func sameSign(a, b int) bool { return a < 0 == (b < 0) }

// toward returns +by if a and b have the same sign, and -by otherwise.
func toward(a, b, by int) int {
	if sameSign(a, b) {
		return by
	}
	return -by
}

// rescale adapts the step size to the last code.
func (s *band) rescale(change, limit, shift int) {
	s.scale = max(0, min(s.scale*127>>7+change, limit))
	s.step = ilb[s.scale>>6&31] << (s.scale >> 11) >> shift << 2
}

// predict adapts the predictor to the difference d, and predicts the next sample.
func (s *band) predict(d int) {
	r, p := clip16(s.predicted+d), clip16(s.zeros+d)

	a2 := clip16(s.a[0] << 2)
	a2 = min(-toward(p, s.p[0], a2), 32767)>>7 + toward(p, s.p[1], 128) + s.a[1]*32512>>15
	a2 = max(-12288, min(a2, 12288))
	limit := 15360 - a2
	a1 := max(-limit, min(clip16(toward(p, s.p[0], 192)+s.a[0]*32640>>15), limit))

	by := 128
	if d == 0 {
		by = 0
	}
	for i := range s.b {
		s.b[i] = clip16(toward(d, s.d[i], by) + s.b[i]*32640>>15)
	}

	copy(s.d[1:], s.d[:5])
	s.a, s.r, s.p, s.d[0] = [2]int{a1, a2}, [2]int{r, s.r[0]}, [2]int{p, s.p[0]}, d
	s.zeros = 0
	for i := range s.b {
		s.zeros += s.b[i] * clip16(2*s.d[i]) >> 15
	}
	s.zeros = clip16(s.zeros)
	s.predicted = clip16(clip16(a1*clip16(2*r)>>15+a2*clip16(2*s.r[1])>>15) + s.zeros)
}

// g722 is the state of an encoder or of a decoder.
type g722 struct {
	low, high band
	past      [24]int // filter history, oldest first: input samples, or sums and differences of the bands
}

func newG722() *g722 { return &g722{low: band{step: 32}, high: band{step: 8}} }

func (g *g722) adapt(low, high int) {
	d := g.low.step * qm4[low>>2] >> 15
	g.low.rescale(wl4[low>>2], 18432, 8)
	g.low.predict(d)
	d = g.high.step * qm2[high] >> 15
	g.high.rescale(wh2[high], 22528, 10)
	g.high.predict(d)
}

// filter pushes two samples into the QMF and returns the sums of its even and odd taps.
func (g *g722) filter(a, b int) (even, odd int) {
	copy(g.past[:], g.past[2:])
	g.past[22], g.past[23] = a, b
	for i, c := range qmf {
		even += g.past[2*i] * c
		odd += g.past[2*i+1] * qmf[11-i]
	}
	return even, odd
}

// decode decodes one byte into two samples.
func (g *g722) decode(b byte) (first, second int) {
	low, high := int(b&63), int(b>>6)
	l := max(-16384, min(g.low.predicted+g.low.step*qm6[low]>>15, 16383))
	h := max(-16384, min(g.high.predicted+g.high.step*qm2[high]>>15, 16383))
	g.adapt(low, high)
	even, odd := g.filter(l+h, l-h)
	return clip16(odd >> 11), clip16(even >> 11)
}

// encode encodes two samples into one byte.
func (g *g722) encode(first, second int) byte {
	even, odd := g.filter(first, second)
	return g.code((odd+even)>>14, (odd-even)>>14)
}

func (g *g722) code(l, h int) byte {
	d := clip16(l - g.low.predicted)
	size, i := max(d, -d-1), 1
	for i < len(q6) && size >= q6[i]*g.low.step>>12 {
		i++
	}
	low := 62 - i // codes for positive differences count down from 61
	if d < 0 {
		if low = 34 - i; i < 3 { // codes for negative differences are 63, 62, and then count down from 31
			low = 64 - i
		}
	}
	d = clip16(h - g.high.predicted)
	high := 3
	if d < 0 {
		high = 1
	}
	if max(d, -d-1) >= 564*g.high.step>>12 {
		high--
	}
	g.adapt(low, high)
	return byte(high<<6 | low)
}
