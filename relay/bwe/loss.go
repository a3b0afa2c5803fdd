package bwe

import (
	"math"
	"time"
)

const (
	// A loss fraction above lossLimit means that the send rate is too high. Wireless links retransmit at the link
	// layer, so their normal loss is below this threshold.
	lossLimit = 0.1
	// repairableLoss replaces lossLimit when queueing delay is also measured. Retransmissions can compensate for this
	// much random loss. If a traffic policer is causing the loss, the retransmissions quickly push it above the
	// threshold.
	repairableLoss = 0.2
	// maxLossLimit is the highest loss threshold, used on a path whose loss is independent of the send rate.
	maxLossLimit = 0.5
	// Loss is measured over a window that lasts at least lossWindow and contains at least lossPackets packets.
	lossWindow  = int64(500 * time.Millisecond)
	lossPackets = 50
	// recentPackets is enough packets to distinguish a few percent of loss from none.
	recentPackets = 150
	// Loss that persists after lossTries rate decreases is considered independent of the send rate.
	lossTries = 2
	// A raised loss threshold decays to its default over about lossDecayWindows windows.
	lossDecayWindows = 60
)

type lossVerdict uint8

const (
	lossFine lossVerdict = iota
	// lossHigh means that the send rate is too high for a policer or a very shallow buffer.
	lossHigh
	// lossUnrelated means that lowering the send rate did not reduce the loss.
	lossUnrelated
)

// lossMeter measures packet loss and determines whether it depends on the send rate.
type lossMeter struct {
	lost, received      int
	windowStart         int64
	share               float64 // loss fraction in the last window
	recent              float64 // loss fraction over about the last recentPackets packets
	limit, defaultLimit float64
	before              float64 // loss fraction that caused the last decrease
	tries               int
}

func newLossMeter(limit float64) lossMeter { return lossMeter{limit: limit, defaultLimit: limit} }

// onReceived counts a received packet and the packets lost immediately before it.
func (m *lossMeter) onReceived(late bool, lostBefore int) {
	m.received++
	m.lost += lostBefore
	m.recent += (float64(lostBefore) - m.recent*float64(lostBefore+1)) / float64(recentPackets+lostBefore)
	if late {
		m.lost = max(m.lost-1, 0)
	}
}

// evaluate ends the current measurement window if it is long enough, and classifies the loss in that window.
func (m *lossMeter) evaluate(now int64) lossVerdict {
	n := m.lost + m.received
	if now-m.windowStart < lossWindow || n < lossPackets && now-m.windowStart < 6*lossWindow || n == 0 {
		return lossFine
	}
	m.share = float64(m.lost) / float64(n)
	tolerance := 2 * math.Sqrt(m.limit*(1-m.limit)/float64(n)) // two standard deviations
	m.lost, m.received, m.windowStart = 0, 0, now
	if m.share <= m.limit+tolerance {
		m.limit = max(m.limit-(m.limit-m.defaultLimit)/lossDecayWindows, m.defaultLimit)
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
	m.limit = min(1.5*m.share, maxLossLimit)
	return lossUnrelated
}
