package dsp

const (
	// delaySlack is how far the playout delay may exceed the jitter before it is reduced, in samples (4 ms).
	delaySlack = Rate / 250
	// adjustPause is the minimum number of frames between two delay adjustments, unless the delay is off by farOff or
	// more.
	adjustPause = 5
	farOff      = Rate / 20
	// fecLossThreshold is the loss rate above which the delay grows by one packet, so that a lost packet can be
	// recovered from the next one.
	fecLossThreshold = 0.006
	// skipThreshold is how far the playout delay may exceed the jitter before audio is dropped.
	skipThreshold = Rate / 4
)

// adjust lengthens or shortens the decoded audio by one pitch period if the playout delay differs from the delay needed
// for packets to arrive in time.
func (p *Player) adjust(now int64) {
	coming := int(samples(p.waited(now, p.next))) // how long the next packet has been buffered
	delay := coming + p.ready
	step := gcd(FrameSize, p.size)
	needed := int(samples(p.delay.jitter)) + FrameSize - step
	if p.loss > fecLossThreshold {
		needed += p.size
	}
	// Packets are decoded at multiples of step, so any delay in between would only add latency.
	minDelay := coming + roundUp(needed-coming, step)
	maxDelay := coming + roundUp(needed+delaySlack-coming, step)
	off := max(delay-maxDelay, minDelay-delay)
	if off < shortPeriod || p.adjusted < adjustPause && off < farOff {
		return
	}
	if delay < minDelay {
		p.lengthen(off)
		return
	}
	for w := p.queue.oldest(); w != nil && delay-maxDelay > skipThreshold; w = p.queue.oldest() {
		delay -= int(w.start-p.next) + p.size
		p.next, p.seq = w.start+int64(p.size), w.seq
		w.size = 0
	}
	if w := p.queue.oldest(); w != nil && w.start == p.next && p.ready < 2*FrameSize {
		p.decode(w, now)
	}
	p.shorten(min(off, p.ready-2*crossfadeSize))
}

// shorten removes up to maxSamples samples.
func (p *Player) shorten(maxSamples int) {
	lag := p.similar(maxSamples)
	if lag == 0 {
		return
	}
	s := p.buf[historySize : historySize+p.ready]
	crossfade(s[:crossfadeSize], s[:crossfadeSize], s[lag:lag+crossfadeSize])
	copy(s[crossfadeSize:], s[lag+crossfadeSize:])
	p.ready -= lag
	p.adjusted = 0
}

// lengthen inserts up to maxSamples samples, or slightly more.
func (p *Player) lengthen(maxSamples int) {
	lag := p.similar(min(maxSamples+crossfadeSize, p.ready-2*crossfadeSize))
	if lag == 0 {
		return
	}
	s := p.buf[historySize : historySize+p.ready+lag]
	var turn [crossfadeSize]float32
	crossfade(turn[:], s[lag:lag+crossfadeSize], s[:crossfadeSize])
	copy(s[lag+crossfadeSize:], s[crossfadeSize:p.ready])
	copy(s[lag:], turn[:])
	p.ready += lag
	p.adjusted = 0
}

// similar returns the lag at which the audio repeats itself, up to maxLag samples, or 0 if it does not repeat.
func (p *Player) similar(maxLag int) int {
	maxLag = min(maxLag, longPeriod)
	if maxLag < shortPeriod {
		return 0
	}
	s := p.buf[historySize : historySize+p.ready]
	if power(s[:FrameSize]) < quietPower {
		return maxLag
	}
	lag, correlation := period(s, 0, 2*crossfadeSize, shortPeriod, maxLag, false)
	if correlation < minCorrelation {
		return 0
	}
	return lag
}

// roundUp rounds n up to a multiple of step.
func roundUp(n, step int) int {
	if n < 0 {
		return -(-n / step * step)
	}
	return (n + step - 1) / step * step
}

// gcd returns the greatest common divisor of a and b.
func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
