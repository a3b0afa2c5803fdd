package rtc

import (
	"math"
	"time"

	"maille/node/rtc/rtpio"
)

// answerTime is how long a client is given to receive and apply an answer that was written to its socket. It allows for
// one TCP retransmission (at least 200 ms on Linux) and the browser's processing.
const answerTime = 250 * time.Millisecond

// unanswered is the deadline of an answerWait until its SDP answer has been written to the client.
const unanswered = math.MaxInt64

// answerWait delays a subscription until the client has applied the answer that declares its section. The zero value
// means no delay.
type answerWait struct {
	until    int64  // deadline on the engine's clock
	exchange uint32 // numbered as in Peer.Exchanges
	// needsOffer replaces the deadline with proof: a client only sends its next offer once it has applied the answer.
	needsOffer bool
}

// newWait returns the wait for a section that the next answer assigns. The caller holds mu.
//
// Firefox routes an unknown SSRC by its payload type if exactly one active section has that type, and may then never play
// it. Otherwise it drops the packets, which only costs a keyframe, and is not worth a negotiation.
func (d *downlink) newWait(assigned *section) answerWait {
	p := d.peer
	r := &d.requests
	if !p.options.AwaitAnswer || r.exchanges == 0 { // the first answer always precedes the connection
		return answerWait{}
	}
	active := 0
	for _, s := range p.sections {
		if s.kind == assigned.kind && s.active {
			active++
		}
	}
	misroutes := active == 1 || r.resumed // a resumed client may have missed the last answer
	return answerWait{exchange: uint32(r.exchanges + 1), until: unanswered, needsOffer: misroutes && !p.options.OneOffer}
}

// offerArrived ends the waits for an offer. One that restarts ICE proves nothing, because the client does not wait for an
// answer before it. The caller holds mu.
func (d *downlink) offerArrived(restarted bool) {
	d.requests.resumed = restarted
	for _, s := range d.subs {
		if s.wait.needsOffer && !restarted {
			s.wait = answerWait{}
		}
	}
}

// awaitsOffer reports whether an offer is needed even if every subscription has a section. The caller holds mu.
func (d *downlink) awaitsOffer() bool {
	for _, s := range d.subs {
		if s.wait.needsOffer {
			return true
		}
	}
	return len(d.ended) > 0
}

// Exchanges returns how many of the client's offers have been answered.
func (p *Peer) Exchanges() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.down.requests.exchanges
}

// AnswerSent must be called once the answer for an exchange, numbered from 1, has been written to the client. It
// triggers the trickled candidates and, with Options.AwaitAnswer, the media.
func (p *Peer) AnswerSent(exchange uint64) {
	p.mu.Lock()
	p.trickle()
	p.mu.Unlock()
	p.down.eachWait(func(w *answerWait, now int64) {
		if w.until == unanswered && uint64(w.exchange) <= exchange && !w.needsOffer {
			w.until = now + int64(answerTime)
		}
	})
	p.jobs.wait.RunAt(p.engine.now())
}

// SignallingLost reports that the client lost its signalling connection, and may have missed the latest answers. The
// caller must call AnswerSent again later.
func (p *Peer) SignallingLost() {
	p.down.eachWait(func(w *answerWait, now int64) {
		if now < w.until {
			w.until = unanswered
		}
	})
}

func (d *downlink) eachWait(f func(w *answerWait, now int64)) {
	p := d.peer
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.engine.now()
	for _, s := range d.subs {
		f(&s.wait, now)
	}
}

// endWaits starts the subscriptions whose wait has expired, and returns the next deadline.
func (d *downlink) endWaits(int64) (next int64) {
	next = rtpio.Never
	d.eachWait(func(w *answerWait, now int64) {
		if now < w.until {
			next = min(next, w.until)
		}
	})
	d.startSubscribers() // last, so that a wait that expires meanwhile is not missed
	return next
}
