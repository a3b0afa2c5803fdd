package rtc

import (
	"fmt"
	"slices"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/limits/rejection"
	"maille/node/rtc/sdp"
	"maille/relay"
)

const (
	// firstOfferDelay lets the subscriptions of a joining client share the first offer.
	firstOfferDelay = 5 * time.Millisecond
	// offerInterval batches later changes, because each offer costs the client tens of milliseconds.
	offerInterval = 50 * time.Millisecond
)

// offers is the state of the node's offers to a Downlink; guarded by Peer.mu.
type offers struct {
	id      uint32
	pending string        // the SDP of the current offer, until it is answered
	urgent  chan struct{} // signalled to send the next offer without waiting for more changes
	start   chan struct{} // signalled by Negotiate
	restart bool          // the next offer restarts ICE
	// answeredKinds records the media kinds for which the client has answered an offer; see offerCodecs.
	answeredKinds [2]bool
	ids           extensionIDs // shared by all sections (RFC 8843 section 9.1)
}

func (d *downlink) schedule() { signal(d.changed) }

// signal wakes the goroutine that waits on c, which must have a buffer of one element.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Negotiate sends an offer without waiting for more changes. The first offer may contain only the data section.
// A resumed peer sends no offer before this call, so that its first one can continue all the client's tracks.
func (p *Peer) Negotiate() error {
	if p.role != Downlink {
		return ErrRole
	}
	p.down.schedule()
	signal(p.down.offers.urgent)
	signal(p.down.offers.start)
	return nil
}

// Waiting returns the ID of the unanswered offer, or 0 if there is none. The handler may not have received that offer
// yet.
func (p *Peer) Waiting() (id uint32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.down.offers.pending != "" {
		id = p.down.offers.id
	}
	return id
}

// Restart sends an ICE restart offer. An unanswered offer is resent first, because it or its answer may have been lost.
// The error is ErrLimit after too many restarts.
func (p *Peer) Restart() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.countRestart(); err != nil {
		return err
	}
	o := &p.down.offers
	o.restart = true
	if text, id := o.pending, o.id; text != "" {
		p.post(func() { p.h.Offer(text, id) })
	}
	return p.Negotiate()
}

// sendOffers sends an offer after each change, once the previous offer has been answered.
func (d *downlink) sendOffers() {
	p := d.peer
	if p.options.Resumed && !await(p, d.offers.start) {
		return
	}
	wait := firstOfferDelay
	for await(p, d.changed) && d.collectMuted() && d.collectChanges(d.batchDelay(wait)) {
		wait = offerInterval
		if err := d.offer(); err != nil {
			p.startClose(fmt.Errorf("rtc: offer: %w", err))
			return
		}
		if !await(p, d.answered) {
			return
		}
	}
}

// await waits for c. It returns false if the peer closes first.
func await[T any](p *Peer, c <-chan T) bool {
	select {
	case <-p.done:
		return false
	case <-c:
		return true
	}
}

// collectChanges waits for more changes, unless one is urgent. It returns false if the peer closes.
func (d *downlink) collectChanges(wait time.Duration) bool {
	timeout := time.After(wait)
	for {
		select {
		case <-d.peer.done:
			return false
		case <-d.offers.urgent:
			return true
		case <-timeout:
			return true
		case <-d.changed:
		}
	}
}

func (d *downlink) offer() error {
	p := d.peer
	p.exchange.Lock()
	defer p.exchange.Unlock()
	if p.closing() {
		return ErrClosed
	}
	o := &d.offers
	p.mu.Lock()
	defer p.mu.Unlock()
	if o.restart && p.transport.negotiated() {
		p.transport.restart()
	}
	o.restart = false
	select {
	case <-d.changed: // this offer includes the change
	default:
	}
	description := p.complete(d.offerSections(), true)
	if len(d.unassigned) > 0 { // subscriptions still waiting for a section need another offer
		d.schedule()
	}
	o.id++
	o.pending = description.String()
	text, id := o.pending, o.id
	p.post(func() { p.h.Offer(text, id) })
	p.trickle()
	return nil
}

// offerSections describes the sections of the next offer. The caller holds mu.
func (d *downlink) offerSections() (out []*sdp.Section) {
	p := d.peer
	d.freeSections(false)
	d.assignSections()
	if !slices.ContainsFunc(p.sections, func(s *section) bool { return s.kind == "application" }) {
		p.sections = append(p.sections, &section{mid: itoa(len(p.sections)), kind: "application"})
	}
	o := &d.offers
	lists, blocks := memo[offeredTrack, []sdp.Codec]{}, memo[listKey, sdp.Block]{}
	for _, s := range p.sections {
		if s.kind != "application" {
			d.offerCodecs(s, lists)
			for _, uri := range p.extensions(s) {
				o.ids.add(uri)
			}
		}
		out = append(out, p.describe(s, o.ids, blocks))
	}
	return out
}

// offeredTrack is the cache key for the codec list of an offered section.
type offeredTrack struct {
	mime   string
	stereo bool
}

// offerCodecs chooses the codecs to offer in a section that has a new track.
func (d *downlink) offerCodecs(s *section, lists memo[offeredTrack, []sdp.Codec]) {
	kind, sub := relayKind(s.kind), s.sub
	switch {
	case sub != nil && sub.bound.Load() == nil:
		s.codecs = lists.get(offeredTrack{sub.down.Mime, sub.down.Stereo}, func() []sdp.Codec {
			list := offerCodecs(kind, sub.down.Mime, !d.offers.answeredKinds[kind])
			if i := indexOf(list, webrtc.MimeTypeOpus); i >= 0 && sub.down.Stereo {
				list[i].Fmtp += sdp.OpusSendsStereo
			}
			return list
		})
	case s.codecs == nil:
		s.codecs = offerCodecs(kind, defaultMime(kind), true)
	}
}

// SetAnswer applies the client's answer. It ignores unsolicited answers and answers with another offer's ID; an ID of 0
// matches any offer. After an error the connection is unusable and the caller must close it.
func (p *Peer) SetAnswer(text string, id uint32) error {
	if p.role != Downlink {
		return ErrRole
	}
	in, err := sdp.Check(text, sdp.AnswerBounds)
	if err != nil {
		p.refuse(rejection.Description)
		return err
	}
	p.exchange.Lock()
	defer p.exchange.Unlock()
	if p.closing() {
		return ErrClosed
	}
	if p.down.catchUp(in) {
		return nil
	}
	o := &p.down.offers
	p.mu.Lock()
	expected, sections := o.pending != "" && (id == 0 || id == o.id), len(p.sections)
	p.mu.Unlock()
	if !expected {
		return nil
	}
	if len(in.Sections) != sections { // RFC 3264 section 6
		p.refuse(rejection.Description)
		return refuse("answer has %d m-lines, but the offer has %d", len(in.Sections), sections)
	}
	remote, err := in.Transport()
	if err != nil {
		return fmt.Errorf("answer %d: %w", id, err)
	}
	p.transport.apply(remote, false)
	locked(&p.mu, func() {
		p.candidates, o.pending, p.down.answeredAt = 0, "", time.Now()
		p.down.expectPlayable(0)
		lists, ids := memo[*sdp.Section, []sdp.Codec]{}, memo[*sdp.Section, map[string]uint8]{}
		for i, s := range in.Sections {
			if s.Kind != "application" {
				o.answeredKinds[relayKind(s.Kind)] = true
			}
			if sub := p.sections[i].sub; sub != nil && sub.bound.Load() == nil {
				var codecs []sdp.Codec
				if s.Open {
					codecs = lists.get(s.Template(), s.Codecs)
				}
				sub.negotiated(codecs, ids.get(s.Template(), s.Extensions))
			}
		}
	})
	signal(p.down.answered)
	p.down.startSubscribers()
	return nil
}

func relayKind(media string) relay.Kind {
	if media == "audio" {
		return relay.Audio
	}
	return relay.Video
}
