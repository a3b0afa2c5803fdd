package rtc

import (
	"time"

	"maille/node/rtc/sdp"
	"maille/relay"
)

// A client adds as many m-lines as each request asks for, and never removes any. A request for m-lines is therefore
// only repeated once it is certain that the client did not receive it.
//
// A client has one offer in flight at a time. The first offer after a request may have been sent before the request
// arrived. But the client creates the second offer after it receives our answer to the first, and that answer follows
// the request on the socket. If the second offer also lacks the m-lines, the request was lost. Until then the node only
// asks for a new offer, with a section count of zero.

const (
	// requestDelay is how long subscriptions are batched before the client is asked for sections.
	requestDelay = 20 * time.Millisecond
	// requestTimeout, plus timeoutPerSection for each m-line of the expected offer, is how long the node waits for an
	// offer before it asks again. The timeout doubles each time, up to maxRequestTimeout.
	requestTimeout    = 2 * time.Second
	timeoutPerSection = 20 * time.Millisecond
	maxRequestTimeout = 16 * time.Second
	// resumedRequestTimeout applies after a client has resumed, because the request probably went to its previous
	// socket.
	resumedRequestTimeout = 500 * time.Millisecond

	// A request for m-lines adds one spare for every sectionsPerSpare of that kind, up to maxSpare. The spares are used
	// for tracks that are published while the client prepares its offer, which saves a negotiation.
	sectionsPerSpare = 16
	maxSpare         = 8
)

// sectionRequests tracks a Duplex's requests for additional media sections. It is guarded by Peer.mu.
type sectionRequests struct {
	exchanges uint64 // offers that were answered
	requested int    // sections requested so far
	resumed   bool   // the last offer restarted ICE
	// sentAt is when the client was asked for the offer that is outstanding, or zero.
	sentAt time.Time
}

// finishExchange records that a client's offer has been answered. The caller holds mu.
func (d *downlink) finishExchange() {
	d.requests.exchanges++
	d.answeredAt = time.Now()
	var offerTime time.Duration
	if !d.requests.sentAt.IsZero() {
		offerTime, d.requests.sentAt = d.answeredAt.Sub(d.requests.sentAt), time.Time{}
	}
	d.expectPlayable(answerDelay(offerTime, len(d.peer.sections)))
	if len(d.unassigned) > 0 || d.awaitsOffer() {
		d.schedule()
	}
	signal(d.answered)
}

// countSections counts the sections in which the client receives, and how many of them are free, by relay.Kind. refused
// marks the kinds for which the client accepts none of the node's codecs. The caller holds mu.
func (d *downlink) countSections() (all, free [2]int, refused [2]bool) {
	for _, s := range d.peer.sections {
		kind := relayKind(s.kind)
		switch {
		case !s.theirs.Takes:
		case len(s.codecs) == 0:
			refused[kind] = true
		default:
			all[kind]++
			if s.sub == nil && !d.retired(s) {
				free[kind]++
			}
		}
	}
	return all, free, refused
}

// missingSections returns how many sections of each kind to request. The counts may be zero, because an offer is also
// needed to use free sections and to deactivate ended ones. ok is false if no offer is needed. The caller holds mu.
func (d *downlink) missingSections() (more [2]int, ok bool) {
	if d.requests.exchanges == 0 {
		return more, false
	}
	all, free, refused := d.countSections()
	var need [2]int
	for _, s := range d.unassigned {
		if kind := s.down.Kind; !refused[kind] || all[kind] > 0 {
			need[kind]++
		}
	}
	ok = d.awaitsOffer()
	room, limits := sdp.MaxSections-len(d.peer.sections), SubscriptionLimits(d.peer.options.SmallBundle)
	for _, kind := range []relay.Kind{relay.Audio, relay.Video} {
		if missing := need[kind] - free[kind]; missing > 0 {
			spare := min((all[kind]+missing)/sectionsPerSpare, maxSpare)
			more[kind] = max(0, min(missing+spare, limits[kind]-all[kind], room))
		}
		room -= more[kind]
		ok = ok || more[kind] > 0 || min(need[kind], free[kind]) > 0
	}
	more[relay.Video] = videoInBatch(more)
	return more, ok
}

// requestSections asks the client for offers, one at a time.
func (d *downlink) requestSections() {
	for await(d.peer, d.changed) && d.collectMuted() && d.collectChanges(d.batchDelay(requestDelay)) {
		d.request()
	}
}

// request asks for the missing sections. It returns when the client has offered them, when it is certain
// that the client will not, or when the peer closes. The answer schedules the next request if one is needed.
func (d *downlink) request() {
	p := d.peer
	var more, want [2]int
	var needed bool
	var initial time.Duration
	var before uint64
	locked(&p.mu, func() {
		if more, needed = d.missingSections(); !needed {
			return
		}
		want, _, _ = d.countSections()
		want[relay.Audio] += more[relay.Audio]
		want[relay.Video] += more[relay.Video]
		added := more[relay.Audio] + more[relay.Video]
		d.requests.requested += added
		initial = min(requestTimeout+time.Duration(len(p.sections)+added)*timeoutPerSection, maxRequestTimeout)
		before, d.requests.sentAt = d.requests.exchanges, time.Now()
	})
	if !needed {
		return
	}

	// Start counting offers only once the handler has received the request, because an earlier answer can overtake it.
	sent := make(chan struct{})
	p.post(func() {
		p.h.Sections(uint32(more[relay.Audio]), uint32(more[relay.Video]))
		close(sent)
	})
	if !await(p, sent) {
		return
	}
	lostAt := p.Exchanges() + 2
	for timeout := initial; ; {
		select {
		case <-p.done:
			return
		case <-time.After(timeout):
			p.post(func() { p.h.Sections(0, 0) })
			timeout = min(max(2*timeout, initial), maxRequestTimeout)
		case <-d.answered:
			p.mu.Lock()
			all, _, _ := d.countSections()
			r := d.requests
			p.mu.Unlock()
			offered := all[relay.Audio] >= want[relay.Audio] && all[relay.Video] >= want[relay.Video]
			if r.exchanges > before && offered || r.exchanges >= lostAt {
				return
			}
			if timeout = initial; r.resumed && r.exchanges > before {
				timeout = resumedRequestTimeout
			}
		}
	}
}
