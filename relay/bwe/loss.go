package bwe

import (
	"math"
	"time"
)

const (
	// A loss above lossLimit means that the rate is too high. Radio links retransmit by
	// themselves and lose less.
	lossLimit = 0.1
	// repairableLoss replaces lossLimit where queues are measured, too. Retransmissions hide this
	// much random loss, and behind a policer they soon raise the loss above it.
	repairableLoss = 0.2
	// lossMost is the highest limit, for a path whose loss does not depend on the rate.
	lossMost = 0.5
	// Loss is measured over at least lossWindow and lossPackets.
	lossWindow  = int64(500 * time.Millisecond)
	lossPackets = 50
	// recentPackets is enough to tell a loss of a few percent from none.
	recentPackets = 150
	// If the loss remains after lossTries decreases, it does not depend on the rate.
	lossTries = 2
	// A raised limit returns to the usual one over about lossFade windows.
	lossFade = 60
)

type lossVerdict uint8

const (
	lossFine lossVerdict = iota
	// lossHigh means that the rate is too high, for a policer or for a very short queue.
	lossHigh
	// lossUnrelated means that a lower rate did not reduce the loss.
	lossUnrelated
)

// lossMeter measures loss, and determines whether it depends on the rate.
type lossMeter struct {
	lost, received int
	began          int64
	share          float64 // loss in the last window
	recent         float64 // loss over about recentPackets
	limit, usual   float64
	before         float64 // share that caused the last decrease
	tries          int
}

func newLossMeter(limit float64) lossMeter { return lossMeter{limit: limit, usual: limit} }

// came counts a packet that arrived, and those lost right before it.
func (m *lossMeter) came(late bool, lostBefore int) {
	m.received++
	m.lost += lostBefore
	m.recent += (float64(lostBefore) - m.recent*float64(lostBefore+1)) / float64(recentPackets+lostBefore)
	if late {
		m.lost = max(m.lost-1, 0)
	}
}

// evaluate ends the window if it is long enough.
func (m *lossMeter) evaluate(now int64) lossVerdict {
	n := m.lost + m.received
	if now-m.began < lossWindow || n < lossPackets && now-m.began < 6*lossWindow || n == 0 {
		return lossFine
	}
	m.share = float64(m.lost) / float64(n)
	few := 2 * math.Sqrt(m.limit*(1-m.limit)/float64(n)) // two standard deviations
	m.lost, m.received, m.began = 0, 0, now
	if m.share <= m.limit+few {
		m.limit = max(m.limit-(m.limit-m.usual)/lossFade, m.usual)
		if m.share < m.limit/2 {
			m.tries = 0
		}
		return lossFine
	}
	if m.tries > 0 && m.share < 0.7*m.before {
		m.tries = 0 // the decrease has reduced the loss
	}
	m.before = m.share
	if m.tries++; m.tries <= lossTries {
		return lossHigh
	}
	m.tries = 0
	m.limit = min(1.5*m.share, lossMost)
	return lossUnrelated
}
