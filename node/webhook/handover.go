package webhook

import "slices"

// handOver offers each event to a peer that keeps running, unless one has it. Without this, an event would be lost when
// both of its holders are scaled in together. It reports whether there is nothing left to wait for.
//
// Call it repeatedly after askPeers. A peer that stops later announces so after it has stored the event, and then hands
// it over in turn.
func (o *outbox) handOver() (done bool) {
	done = true
	for _, q := range o.queues {
		heir, undecided := o.heir(q)
		if heir == nil {
			done = done && !(undecided && len(q.waiting) > 0)
			continue
		}
		for _, d := range q.waiting {
			if slices.ContainsFunc(d.holders, o.keeps) {
				continue
			}
			done = false
			if h := d.holderNamed(heir.name); h.offered != heir.link {
				h.offered, heir.unsynced = heir.link, true
				o.do.queue(heir.name, offerMoved+d.key)
				o.saveEvent(d)
			}
		}
	}
	o.endRound()
	return done
}

// heir returns the highest-ranked peer for a queue among those that stay. undecided is true if another may yet say so.
func (o *outbox) heir(q *queue) (best *peer, undecided bool) {
	for _, p := range o.peers {
		switch {
		case !p.serves(q):
		case !p.stays():
			undecided = undecided || p.stoppedAt.IsZero()
		case best == nil || score(q.hash, p.hash) > score(q.hash, best.hash):
			best = p
		}
	}
	return best, undecided
}

// stays reports whether a peer has answered askPeers without announcing its own shutdown.
func (p *peer) stays() bool { return !p.asked && p.stoppedAt.IsZero() }

// keeps reports whether a holder stays, and has confirmed that it has the event.
func (o *outbox) keeps(h holder) bool {
	p := o.peers[h.name]
	return p != nil && p.stays() && h.run == p.run
}
