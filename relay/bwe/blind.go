package bwe

import "math"

const (
	// blindGrowth is the fraction by which the rate cap grows per second.
	blindGrowth = 0.05
	// The cap is removed once it exceeds blindUncapFactor times the send rate.
	blindUncapFactor = 3
)

// lossOnly estimates bandwidth from packet loss alone. It sets no cap until the loss exceeds what is normal for a
// wireless link. It then caps the rate slightly below the receive rate and raises the cap slowly.
type lossOnly struct {
	loss lossMeter
	cap  float64 // 0 if uncapped
	at   int64
}

func (l *lossOnly) report(now int64, expected, lost int, rate float64) {
	lost = min(max(lost, 0), expected)
	if expected <= 0 {
		return
	}
	l.loss.lost += lost
	l.loss.received += expected - lost
	passed := min(max(float64(now-l.at)/1e9, 0), 2)
	l.at = now
	switch l.loss.evaluate(now) {
	case lossHigh:
		l.cap = min(max(rate*(1-l.loss.share)*maxCutFactor, senderMin), senderMax)
	case lossUnrelated:
		l.cap = 0
	case lossFine:
		if l.cap *= 1 + blindGrowth*passed; l.cap > blindUncapFactor*rate && l.cap > senderStart {
			l.cap = 0
		}
	}
}

// remb applies the client's own estimate. That estimate tracks the receive rate, so it is treated as a cap only when it
// is below the send rate. An estimate above an existing cap raises the cap immediately.
func (l *lossOnly) remb(now int64, estimate, rate float64) {
	switch {
	case estimate < rate:
		l.cap, l.at = min(max(estimate, senderMin), senderMax), now
	case l.cap != 0 && estimate > l.cap:
		l.cap = min(estimate, senderMax)
	}
}

func (l *lossOnly) budget() float64 {
	if l.cap == 0 {
		return math.Inf(1)
	}
	return l.cap
}
