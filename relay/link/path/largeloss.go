package path

const (
	// largeSize, in bytes, is above that of probes and of a few speakers' audio.
	largeSize = 500
	// largeLossGain averages over about 64 datagrams.
	largeLossGain = 1.0 / 64
)

// largeLoss is the loss of large datagrams, which bit errors and filters hit while probes still pass.
type largeLoss struct {
	next uint64 // the first datagram that has not been judged
	rate float64
}

// LargeLoss returns the recent fraction of lost large datagrams, or 0 if none was sent since the last call. All that
// were sent before the given time and have not been reported count as lost, because a peer that receives nothing sends
// no report.
func (g *Sent) LargeLoss(before int64) (loss float64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	l := &g.large
	for l.next = max(l.next, g.log.oldest()); l.next < g.log.next && g.log.at(l.next).at < before; l.next++ {
		d := g.log.at(l.next)
		if d.size < largeSize || d.state == settled {
			continue
		}
		l.rate *= 1 - largeLossGain
		if d.state != arrived {
			l.rate += largeLossGain
		}
		loss = l.rate
	}
	return loss
}
