package rtc

import (
	"slices"
	"time"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/rewrite"
	"maille/relay/track"
)

// A client of Options.OneOffer gets one answer, so what it is sent changes without another
// exchange of descriptions. The first answer names a sender for each section in which the client
// receives. A subscription that ends leaves its sender, with SSRC and sequence numbers, to the
// next one of its kind. What is sent there changes, and to the client it is the same stream.

// idleStream is for senders without a track: players take the tracks of one stream for one program.
const idleStream = "program"

// openSections gives each section that no subscription takes a sender. The caller holds mu.
func (p *Peer) openSections() {
	if !p.options.OneOffer || p.down.requests.exchanges > 0 {
		return
	}
	free := map[relay.Kind]int{}
	for _, s := range p.down.unassigned {
		free[s.down.Kind]--
	}
	for _, s := range p.sections {
		kind := relayKind(s.kind)
		if !s.theirs.Takes {
			continue
		}
		if free[kind]++; free[kind] <= 0 {
			continue
		}
		d := Down{Sid: relay.TrackID(s.kind + "-" + s.mid), Stream: idleStream, Kind: kind, Mime: usualMime(kind)}
		idle := newSubscriber(p, d, track.New(d.Sid, kind, d.Mime))
		p.down.unassigned = append(p.down.unassigned, idle)
		p.down.vacant = append(p.down.vacant, idle)
	}
}

func usualMime(kind relay.Kind) string {
	return codecs[slices.IndexFunc(codecs, func(f format) bool { return f.kind == kind })].mime
}

// vacate keeps the sender of a subscription that ended for the next one. The caller holds mu.
func (p *Peer) vacate(s *Subscriber) bool {
	if !p.options.OneOffer || s.section == nil {
		return false
	}
	p.down.vacant = append(p.down.vacant, s)
	return true
}

// occupy gives a new subscription the sender of one that ended. The caller holds mu.
func (p *Peer) occupy(s *Subscriber) error {
	i := slices.IndexFunc(p.down.vacant, func(v *Subscriber) bool {
		return v.down.Kind == s.down.Kind && v.bound.Load() != nil
	})
	if i < 0 {
		return refuse("the client has no section left for track %s", s.down.Sid)
	}
	before := p.down.vacant[i]
	p.down.vacant = slices.Delete(p.down.vacant, i, i+1)
	s.succeed(before)
	p.jobs.wait.RunAt(p.engine.now())
	return nil
}

// aliveEvery is how often media stands for ICE checks, see media.Client.Alive; below disconnectedAfter.
const aliveEvery = 4 * time.Second

// attend also keeps the connection of a client that sends nothing but media.
func (p *Peer) attend(now int64) (next int64) {
	p.startSubscribers()
	p.media.Alive()
	return now + int64(aliveEvery)
}

// succeed continues the stream of a subscription that ended. Nobody else knows s yet.
func (s *Subscriber) succeed(before *Subscriber) {
	b := *before.bound.Load()
	b.choose(s.down.Mime)
	before.mu.Lock()
	before.ended = true
	numbers := before.out.numbers
	before.out.numbers = rewrite.New(rewrite.Config{Codec: before.out.codec, History: 1})
	s.rtxSeq, s.newest = before.rtxSeq, before.newest
	before.mu.Unlock()
	numbers.Recode(codec.Of(s.down.Mime))
	s.out.numbers = numbers
	s.section, before.section = before.section, nil
	s.section.sub = s
	s.bind(&b)
}
