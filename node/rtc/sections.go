package rtc

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/track"
)

// MaxSubscriptions limits the audio tracks that one client receives, and separately the video tracks.
const MaxSubscriptions = sdp.MaxSectionsPerKind

// SubscriptionLimits returns how many tracks a client can receive at the same time, by relay.Kind. With
// Options.SmallBundle, 16 of the client's 128 m-lines are reserved for data and its own tracks.
func SubscriptionLimits(smallBundle bool) [2]int {
	if smallBundle {
		return [2]int{relay.Audio: 64, relay.Video: 48}
	}
	return [2]int{MaxSubscriptions, MaxSubscriptions}
}

// section is an m-line of the connection. Its mid and kind never change: a recycled m-line is a new section.
type section struct {
	mid, kind string       // kind is "audio", "video" or "application"
	theirs    *sdp.Section // this section in the client's latest description; nil before the first one
	codecs    []sdp.Codec  // shared (see listKey), active codec first; empty rejects the section
	ids       extensionIDs // the extension IDs in theirs
	sub       *Subscriber  // the subscriber that sends in this section
	// resting marks a section that had a track until the current offer/answer exchange. The client must see it as
	// inactive before it carries another track, because that is how the client detects the change.
	resting bool
	rested  bool
	active  bool // the node's last description marked it as sending
}

// downlink is the state of the tracks that the peer sends. It is guarded by Peer.mu.
//
// Each subscription needs its own section. A Downlink adds one in its next offer, while a Duplex waits for the client
// to offer one (see sectionRequests). An ended subscription releases its section in the next offer/answer exchange.
type downlink struct {
	peer *Peer

	subs       map[relay.TrackID]*Subscriber
	count      [2]int        // number of subs, by relay.Kind
	unassigned []*Subscriber // waiting for a section, oldest first
	onlyMuted  bool          // all unassigned tracks are muted
	ended      []*Subscriber // ended, but still holding a section
	vacant     []*Subscriber // senders available for reuse; see openSections
	changed    chan struct{} // signalled when renegotiation is needed
	answered   chan struct{} // signalled when an offer/answer exchange completes
	answeredAt time.Time     // when the last exchange completed
	playableAt atomic.Int64  // when the client can play the tracks of that exchange; not guarded

	former   map[string]relay.TrackID // tracks by mid on the previous node; nil after the first exchange
	dropped  map[relay.TrackID]bool   // see Peer.Dropped; nil after the first exchange
	offers   offers
	requests sectionRequests
}

func (d *downlink) init() {
	d.subs, d.dropped = make(map[relay.TrackID]*Subscriber), make(map[relay.TrackID]bool)
	d.changed, d.answered, d.offers.urgent = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, 1)
	d.offers.ids, d.offers.start = make(extensionIDs), make(chan struct{}, 1)
}

// Subscribe starts sending a track after the next offer/answer exchange. It continues until Unsubscribe is called or
// the track ends.
func (p *Peer) Subscribe(d Down, t *track.Track) (*Subscriber, error) {
	switch {
	case offerCodecs(d.Kind, d.Mime, false) == nil:
		return nil, fmt.Errorf("%w: %s", ErrCodec, d.Mime)
	case p.closing():
		return nil, ErrClosed
	}
	s, err := p.addSubscriber(d, t)
	if err == nil && d.Turn != NoTurn {
		p.do(func() { s.startTurn(d.Turn) })
	}
	return s, err
}

func (p *Peer) addSubscriber(d Down, t *track.Track) (*Subscriber, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.down.subs[d.Sid] != nil {
		return nil, refuse("already subscribed to track %s", d.Sid)
	}
	if n, maxCount := p.down.count[d.Kind], SubscriptionLimits(p.options.SmallBundle)[d.Kind]; n >= maxCount {
		return nil, limit("subscriptions of one kind", n+1, maxCount)
	}
	s := newSubscriber(p, d, t)
	if p.options.OneOffer && p.down.requests.exchanges > 0 {
		if err := p.down.occupy(s); err != nil {
			return nil, err
		}
	} else {
		p.down.onlyMuted = d.Muted && (p.down.onlyMuted || len(p.down.unassigned) == 0)
		p.down.unassigned = append(p.down.unassigned, s)
		p.down.schedule()
		p.down.hurry(d.Turn)
	}
	p.down.subs[d.Sid] = s
	p.down.count[d.Kind]++
	locked(&s.mu, func() { s.wake(p.engine.now()) }) // the allocator limits a video before it starts
	return s, nil
}

// Unsubscribe stops sending a track immediately. The next offer frees its section.
func (p *Peer) Unsubscribe(sid relay.TrackID) { p.do(func() { p.down.unsubscribe(sid, nil) }) }

// unsubscribe implements Unsubscribe. If only is not nil, the track is unsubscribed only if that is still its current
// subscriber.
func (d *downlink) unsubscribe(sid relay.TrackID, only *Subscriber) {
	if s := d.removeSubscriber(sid, only); s != nil {
		s.end()
	}
}

func (d *downlink) removeSubscriber(sid relay.TrackID, only *Subscriber) *Subscriber {
	d.peer.mu.Lock()
	defer d.peer.mu.Unlock()
	s := d.subs[sid]
	if s == nil || only != nil && s != only {
		return nil
	}
	delete(d.subs, sid)
	d.count[s.down.Kind]--
	if !d.setAssigned(s) && !d.vacate(s) {
		d.ended = append(d.ended, s)
		d.schedule()
	}
	return s
}

// Recode switches a subscription to another track within its current section. It is used when the client rejected the first
// codec, the publisher stopped sending it, or the publisher migrated. A video codec must be the first one, or one of
// its fallbacks. The error is ErrCodec if the client rejected that codec too, or has not answered yet.
func (p *Peer) Recode(sid relay.TrackID, mime string, t *track.Track) error {
	p.mu.Lock()
	s := p.down.subs[sid]
	p.mu.Unlock()
	if s == nil {
		return fmt.Errorf("%w: %s is not subscribed", ErrRefused, sid)
	}
	old, row := s.bound.Load(), formatOf(mime)
	if old == nil || row == nil || row.kind == relay.Video && !row.canReplace(s.down.Mime) {
		return fmt.Errorf("%w: %s", ErrCodec, mime)
	}
	b := *old
	if b.choose(mime); !b.usable {
		return fmt.Errorf("%w: %s", ErrCodec, mime)
	}
	var tap *track.Tap
	locked(&s.mu, func() {
		if s.ended {
			return
		}
		tap = s.tap
		s.closeBacklog()
		s.tap, s.started, s.attached, s.track = nil, false, false, t
		s.out.recode(mime, p.engine.now())
		s.active = nil
		s.bound.Store(&b)
	})
	if tap != nil {
		tap.Detach()
	}
	s.start() // does nothing if the subscription has ended
	return nil
}

// setAssigned removes s from the unassigned list and reports whether it was in the list.
func (d *downlink) setAssigned(s *Subscriber) bool {
	i := slices.Index(d.unassigned, s)
	if i >= 0 {
		d.unassigned = slices.Delete(d.unassigned, i, i+1)
	}
	return i >= 0
}

// freeSections removes ended subscriptions from their sections. A client that has resumed may have missed that sections
// became inactive, so those stay inactive for one more exchange. The caller holds mu.
func (d *downlink) freeSections(resumed bool) {
	for _, s := range d.peer.sections {
		s.resting = s.resting && resumed
	}
	for _, s := range d.ended {
		s.leave()
	}
	d.ended = nil
}

// leave frees the section of a subscription; the caller holds Peer.mu.
func (s *Subscriber) leave() {
	if s.section != nil {
		s.section.sub, s.section.resting, s.section.rested = nil, true, true
		s.section = nil
		s.unbind()
	}
}

// freshSectionsLimit is the number of m-lines at which a peer with Options.FreshSections starts to reuse them after all.
// An m-line cannot be removed, and each one adds up to 4 kB to every later offer of the client.
const freshSectionsLimit = 128

// retired reports whether an idle section must not carry another track. The caller holds mu.
func (d *downlink) retired(s *section) bool {
	return d.peer.options.FreshSections && s.rested && len(d.peer.sections) < freshSectionsLimit
}

// assignSections assigns free sections to unassigned subscriptions. A Downlink also adds new sections. After Resume,
// each section is assigned to the track that it carried on the previous node, or becomes inactive. The caller holds mu.
func (d *downlink) assignSections() {
	p := d.peer
	free := func(s *section) bool {
		takes := p.role == Downlink || s.theirs.Takes && len(s.codecs) > 0
		return s.kind != "application" && s.sub == nil && !s.resting && !d.retired(s) && takes
	}
	for _, s := range p.sections {
		if sub := d.subs[d.former[s.mid]]; sub != nil && free(s) && !d.dropped[sub.down.Sid] {
			d.assign(sub, s)
		} else if d.former != nil {
			s.resting = true
			s.rested = s.rested || p.options.FreshSections // it may have carried a track on the previous node
		}
	}
	first := d.former != nil
	if d.former, d.dropped = nil, nil; first && p.role == Downlink {
		return // the client may have sections that this node does not know yet; see catchUp
	}
	var vacant [2][]*section // by relay.Kind
	room := SubscriptionLimits(p.options.SmallBundle)
	for _, s := range p.sections {
		if kind := relayKind(s.kind); s.kind != "application" {
			room[kind]--
			if free(s) {
				vacant[kind] = append(vacant[kind], s)
			}
		}
	}
	missing := [2]int{-len(vacant[relay.Audio]), -len(vacant[relay.Video])}
	for _, sub := range d.unassigned {
		missing[sub.down.Kind]++
	}
	room[relay.Video] = min(room[relay.Video], videoInBatch(missing))
	for _, sub := range slices.Clone(d.unassigned) {
		switch kind := sub.down.Kind; {
		case len(vacant[kind]) > 0:
			d.assign(sub, vacant[kind][0])
			vacant[kind] = vacant[kind][1:]
		case p.role == Downlink && room[kind] > 0:
			room[kind]--
			s := &section{mid: itoa(len(p.sections)), kind: strings.ToLower(kind.String())}
			p.sections = append(p.sections, s)
			d.assign(sub, s)
		}
	}
}

func (d *downlink) assign(sub *Subscriber, s *section) {
	s.sub, sub.section, sub.ssrc, sub.rtxSSRC = sub, s, rand.Uint32(), rand.Uint32()
	sub.wait = d.newWait(s)
	d.setAssigned(sub)
}

// describe builds a section of the node's description. The caller holds mu.
func (p *Peer) describe(s *section, ids extensionIDs, blocks memo[listKey, sdp.Block]) *sdp.Section {
	out := sdp.NewSection(s.kind, s.mid)
	if s.kind == "application" {
		return out
	}
	out.AddBlock(blocks.get(keyOf(s.codecs, s.kind), func() sdp.Block { return formatLines(s, p.extensions(s), ids) }))
	up := p.up.sections[s.mid]
	if up != nil && len(up.Rids) > 0 {
		for _, rid := range up.Rids {
			out.Add("a=rid", rid+" recv")
		}
		out.Add("a=simulcast", "recv "+strings.Join(up.Rids, ";"))
	}
	if s.sub != nil {
		s.sub.declare(out)
	}
	// With Options.IdleOpen, idle sections are described as sending, but without an msid.
	s.active = s.sub != nil || p.options.IdleOpen && up == nil && (p.role == Downlink || !s.rested)
	switch {
	case s.active && up != nil:
		out.Add("a=sendrecv", "")
	case s.active:
		out.Add("a=sendonly", "")
	case up != nil:
		out.Add("a=recvonly", "")
	default:
		out.Add("a=inactive", "")
	}
	return out
}

// formatLines describes the codecs and header extensions of a section.
func formatLines(s *section, uris []string, ids extensionIDs) sdp.Block {
	out := sdp.Section{Kind: s.kind}
	out.Add("a=rtcp-mux", "")
	out.Add("a=rtcp-rsize", "")
	for _, c := range s.codecs {
		out.AddCodec(c)
	}
	for _, uri := range uris {
		if id := ids[uri]; id != 0 {
			out.Add("a=extmap", itoa(id)+" "+uri)
		}
	}
	return out.Block()
}

// declare adds the track's msid and SSRCs to the section.
func (s *Subscriber) declare(out *sdp.Section) {
	track := s.down.Stream + " " + string(s.down.Sid)
	ssrcs, codecs := []uint32{s.ssrc}, s.section.codecs
	if slices.ContainsFunc(codecs, func(c sdp.Codec) bool { return c.Repeats(codecs[0]) }) {
		ssrcs = append(ssrcs, s.rtxSSRC)
		out.Add("a=ssrc-group", "FID "+itoa(s.ssrc)+" "+itoa(s.rtxSSRC))
	}
	for _, ssrc := range ssrcs {
		out.Add("a=ssrc", itoa(ssrc)+" cname:"+s.down.Stream)
		out.Add("a=ssrc", itoa(ssrc)+" msid:"+track)
	}
	out.Add("a=msid", track)
}

// extensions returns the header extensions that a section may use.
func (p *Peer) extensions(s *section) []string {
	kind := relayKind(s.kind)
	uris := p.role.extensions(kind)
	delay := p.options.Playout != Playout{} || p.options.adaptsPlayout()
	// Every video section needs it. Chromium never offers an extension again that an answer has left out, and new
	// transceivers inherit the extensions of the first one (libwebrtc's HeaderExtensionNegotiateMemory).
	if delay && kind == relay.Video && p.role.sends() {
		return append(slices.Clone(uris), uriPlayout)
	}
	return uris
}

// leaveRejected frees the sections in which the client no longer accepts media. The caller holds mu.
func (d *downlink) leaveRejected() {
	for _, s := range d.peer.sections {
		if !s.theirs.Takes || len(s.codecs) == 0 {
			d.displace(s.sub)
		}
	}
}

// displace makes a subscription wait for another section, unless it is nil or has ended. The caller holds mu.
func (d *downlink) displace(sub *Subscriber) {
	if sub != nil && !slices.Contains(d.ended, sub) {
		sub.leave()
		d.unassigned, d.onlyMuted = append(d.unassigned, sub), false
	}
}

// subscribers returns all subscriptions, for callers that do not hold mu.
func (d *downlink) subscribers() []*Subscriber {
	d.peer.mu.Lock()
	defer d.peer.mu.Unlock()
	return slices.Collect(maps.Values(d.subs))
}

// startSubscribers attaches negotiated subscribers to their tracks, once the encrypted transport is up.
func (d *downlink) startSubscribers() {
	p := d.peer
	p.path.allocate(p.engine.now())
	if p.State() != Connected {
		return
	}
	for _, s := range d.subscribers() {
		s.start()
	}
	p.jobs.report.RunAt(p.engine.now() + int64(reportTick))
}
