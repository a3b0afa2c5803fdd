package rtc

import (
	"slices"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/rewrite"
	"maille/relay/track"
)

// With Options.OneOffer a client gets only one answer, so its tracks must change without renegotiation. The answer
// declares a sender for each section in which the client receives. When a subscription ends, its sender, including the
// SSRC and sequence numbers, passes to the next subscription of the same kind. The content changes, but the client sees
// one continuous stream.

// idleStream is the stream ID of senders without a track. Players treat the tracks of one stream as one program.
const idleStream = "program"

// openSections creates a placeholder sender for each section that no subscription will use. The caller holds mu.
func (d *downlink) openSections() {
	p := d.peer
	if !p.options.OneOffer || d.requests.exchanges > 0 {
		return
	}
	free := map[relay.Kind]int{}
	for _, s := range d.unassigned {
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
		sid := relay.TrackID(s.kind + "-" + s.mid)
		down := Down{Sid: sid, Stream: idleStream, Kind: kind, Mime: defaultMime(kind)}
		idle := newSubscriber(p, down, track.New(sid, kind, down.Mime))
		d.unassigned = append(d.unassigned, idle)
		d.vacant = append(d.vacant, idle)
	}
}

func defaultMime(kind relay.Kind) string {
	return codecs[slices.IndexFunc(codecs, func(f format) bool { return f.kind == kind })].mime
}

// vacate keeps the sender of an ended subscription for reuse by the next one. The caller holds mu.
func (d *downlink) vacate(s *Subscriber) bool {
	if !d.peer.options.OneOffer || s.section == nil {
		return false
	}
	d.vacant = append(d.vacant, s)
	return true
}

// occupy assigns the sender of an ended subscription to a new one. The caller holds mu.
func (d *downlink) occupy(s *Subscriber) error {
	i := slices.IndexFunc(d.vacant, func(v *Subscriber) bool {
		return v.down.Kind == s.down.Kind && v.bound.Load() != nil
	})
	if i < 0 {
		return refuse("the client has no free m-line for track %s", s.down.Sid)
	}
	before := d.vacant[i]
	d.vacant = slices.Delete(d.vacant, i, i+1)
	s.takeOver(before)
	d.peer.jobs.wait.RunAt(d.peer.engine.now())
	return nil
}

// takeOver continues the RTP stream of an ended subscription. s is not visible to other goroutines yet.
func (s *Subscriber) takeOver(before *Subscriber) {
	b := *before.bound.Load()
	b.choose(s.down.Mime)
	var numbers *rewrite.Rewriter
	locked(&before.mu, func() {
		before.ended = true
		numbers = before.out.numbers
		before.out.numbers = rewrite.New(rewrite.Config{Codec: before.out.codec, History: 1})
		s.rtxSeq, s.newest = before.rtxSeq, before.newest
	})
	numbers.Recode(codec.Of(s.down.Mime))
	s.out.numbers = numbers
	s.section, before.section = before.section, nil
	s.section.sub = s
	s.bind(&b)
}
