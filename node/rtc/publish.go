package rtc

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/pion/rtcp"

	"maille/node/media"
	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/track"
)

const (
	// maxExpected bounds pending AddTracks; the protocol refuses the 21st.
	maxExpected = sdp.MaxOfferSections
	// maxResend bounds the packets of one request from other nodes: clients answer no more than a burst.
	maxResend = 128
)

// uplink is what a client publishes on this peer; guarded by Peer.mu.
type uplink struct {
	expected    []expected // oldest first
	offers      uint64     // how many came
	sections    map[string]*upSection
	readers     map[*reader]struct{}
	ufrag       string
	answers     int                   // how many the client got
	ids         extensionIDs          // of all sections, which agree on them (RFC 8843 section 9.1)
	streamNames map[uint32]streamName // by SSRC, see name
	// unidentified is by SSRC too, and has at most maxStreams entries: package media accepts no more.
	unidentified map[uint32]*unidentifiedStream
}

// expected is an Expect that no section has met.
type expected struct {
	Expect
	offers uint64 // that had come before
}

// upSection is a section of the client's last offer in which it sends.
type upSection struct {
	sdp.Section
	codec sectionCodec
	since uint64       // the offer that first had this track here, counted from 1
	pub   *publication // nil until its Expect comes
	ended bool         // by Unpublish; the client may still send
	// spare sections have the track of another one: a client published it twice, and gave up one
	// publication.
	spare bool
	// unwanted are the streams of an ended or spare section; the next track may come by the same ones.
	unwanted []*media.Stream
}

// Expect announces a track that the client may publish. Its m-line may be there already.
func (p *Peer) Expect(e Expect) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.up.expected) >= maxExpected {
		return limit("pending tracks", len(p.up.expected)+1, maxExpected)
	}
	p.up.expected = append(p.up.expected, expected{e, p.up.offers})
	p.match()
	return nil
}

// requestedMime is the codec that the section's AddTrack or running publication has. The caller holds mu.
func (p *Peer) requestedMime(s *sdp.Section) string {
	if known := p.up.sections[s.Mid]; known != nil && known.TrackID == s.TrackID && known.pub != nil {
		return known.codec.mime
	}
	if i := slices.IndexFunc(p.up.expected, func(e expected) bool { return e.names(s) }); i >= 0 {
		return p.up.expected[i].Mime
	}
	return ""
}

// adopt brings the tracks in line with the sections of the client's offer. The codec that the client is to use
// is the first. Packets of others are dropped, because a track never changes its codec under its subscribers.
// The caller holds mu.
func (p *Peer) adopt() {
	before := p.up.sections
	p.up.sections, p.up.ids = make(map[string]*upSection), make(extensionIDs)
	for _, s := range p.sections {
		if !s.theirs.Sends {
			continue
		}
		if len(s.codecs) == 0 {
			p.rejectExpected(s.theirs)
			continue
		}
		ids := extensionIDs(s.theirs.Extensions())
		maps.Copy(p.up.ids, ids)
		known := before[s.mid]
		if known == nil || known.TrackID != s.theirs.TrackID {
			known = &upSection{since: p.up.offers}
		} else {
			delete(before, s.mid)
		}
		known.Section, known.codec = *s.theirs, sendingCodec(s.codecs, ids)
		known.Lines = nil // they are long, and negotiated
		p.up.sections[s.mid] = known
	}
	p.media.SetCongestionControl(p.up.ids[uriTransportCC])
	for _, s := range before {
		p.unpublish(s, false)
	}
	p.match()
}

// rejectExpected ends a publication, which would take the next section of its kind. The caller holds mu.
func (p *Peer) rejectExpected(s *sdp.Section) {
	i := slices.IndexFunc(p.up.expected, func(e expected) bool { return e.names(s) })
	if i < 0 {
		return
	}
	id := p.up.expected[i].Sid
	if into := p.up.expected[i].Into; into != nil {
		id = into.pub.track.ID()
	}
	p.up.expected = slices.Delete(p.up.expected, i, i+1)
	p.log.Info("no codec of a track is supported", "track", id)
	p.post(func() { p.h.Unpublished(id) })
}

// names reports whether the section carries one of the ids that were announced.
func (e *Expect) names(s *sdp.Section) bool {
	return relayKind(s.Kind) == e.Kind && s.TrackID != "" && (s.TrackID == e.Cid || slices.Contains(e.CodecCids, s.TrackID))
}

// match publishes the sections that were announced: by id first, then, since some browsers rewrite
// ids, the oldest of the same kind. Those come with a later offer than the announcement: a section that
// was there before is another track's. The caller holds mu.
func (p *Peer) match() {
	waiting := slices.SortedFunc(maps.Values(p.up.sections), func(a, b *upSection) int {
		return cmp.Or(len(a.Mid)-len(b.Mid), strings.Compare(a.Mid, b.Mid))
	})
	for _, exact := range []bool{true, false} {
		for _, s := range waiting {
			s.spare = s.pub == nil && s.TrackID != "" && slices.ContainsFunc(waiting, func(other *upSection) bool {
				return other.pub != nil && other.TrackID == s.TrackID
			})
			i := slices.IndexFunc(p.up.expected, func(e expected) bool {
				return e.names(&s.Section) || !exact && !s.spare && relayKind(s.Kind) == e.Kind && s.since > e.offers
			})
			if s.pub != nil || s.ended || i < 0 {
				continue
			}
			e := p.up.expected[i].Expect
			p.up.expected = slices.Delete(p.up.expected, i, i+1)
			if e.Into != nil && e.Into.pub.track.Mime() != s.codec.mime {
				p.log.Info("backup codec not negotiated", "track", e.Into.pub.track.ID(), "mime", s.codec.mime)
				continue
			}
			p.publish(s, e)
		}
	}
}

func (p *Peer) publish(s *upSection, e Expect) {
	s.reassign()
	p.up.nameStreams(s.Mid, e.Streams)
	if e.Into != nil {
		s.pub = e.Into.pub
	} else {
		t := track.New(e.Sid, e.Kind, s.codec.mime, track.WithClock(p.engine.now))
		s.pub = &publication{peer: p, sid: e.Sid, track: t, stereo: e.Stereo, dtx: !e.NoDTX}
	}
	published := Published{
		Sid: e.Sid, Cid: e.Cid, SdpCid: s.TrackID, Mid: s.Mid, Mime: s.codec.mime,
		Encodings: max(1, len(s.Rids)), Track: s.pub.track,
	}
	p.post(func() { p.h.Published(published) })
	if e.Into == nil {
		s.pub.track.SetSource(s.pub)
	}
}

// unpublish ends the publication of a section. The track of a backup codec stays open unless closeBackup
// is set. The caller holds mu.
func (p *Peer) unpublish(s *upSection, closeBackup bool) {
	for r := range p.up.readers {
		if r.section == s {
			delete(p.up.readers, r)
			r.stream.Reassign()
			if r.repair != nil {
				r.repair.Reassign()
			}
		}
	}
	s.reassign()
	pub := s.pub
	s.pub, s.ended = nil, true
	if pub == nil {
		return
	}
	p.post(func() {
		if closeBackup || !pub.backup {
			pub.track.Close()
		}
		p.h.Unpublished(pub.track.ID())
	})
}

// reassign has the streams that nobody wanted assigned anew.
func (s *upSection) reassign() {
	for _, stream := range s.unwanted {
		stream.Reassign()
	}
	s.unwanted = nil
}

// Unpublish ends a track in all its codecs. Its client may go on sending: what still comes is dropped.
func (p *Peer) Unpublish(sid relay.TrackID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.up.expected = slices.DeleteFunc(p.up.expected, func(e expected) bool { return e.Sid == sid })
	for _, s := range p.up.sections {
		if s.pub != nil && s.pub.sid == sid {
			p.unpublish(s, true)
		}
	}
}

// publication is the relay.Source of a track that this peer's client sends.
type publication struct {
	peer        *Peer
	sid         relay.TrackID // as clients know it; the track of a backup codec has its own
	track       *track.Track
	backup      bool // of a backup codec, see BackupCodec; the track is not this peer's to close
	stereo, dtx bool
	ssrc        [relay.MaxSpatial]atomic.Uint32 // 0 until the encoding's stream began
	drops       relay.Drops
	nacked      atomic.Uint64 // packets that the client was asked for again

	demand  atomic.Uint32 // a relay.LayerSet
	telling atomic.Bool   // the handler is about to get demand
}

// BackupCodec is a codec which a client may send besides the first one. Its relay track is there before
// and after that, so that nodes can ask for it: the owner closes it.
type BackupCodec struct{ pub *publication }

// BackupCodec makes the client the source of t, a backup codec of the track sid. Handler.Demand has what
// is wanted of t at once; nothing comes before an Expect that names it is met.
func (p *Peer) BackupCodec(sid relay.TrackID, t *track.Track) *BackupCodec {
	f := &BackupCodec{pub: &publication{peer: p, sid: sid, track: t, backup: true}}
	t.SetSource(f.pub)
	return f
}

// Demand tells the handler, which gets only the newest set.
func (pub *publication) Demand(want relay.LayerSet) {
	pub.demand.Store(uint32(want))
	if pub.telling.Swap(true) {
		return
	}
	pub.peer.post(func() {
		pub.telling.Store(false)
		pub.peer.h.Demand(pub.track.ID(), relay.LayerSet(pub.demand.Load()))
	})
}

// Keyframe asks the client for one; package track keeps the requests apart.
func (pub *publication) Keyframe(spatial uint8) {
	if ssrc := pub.stream(spatial); ssrc != 0 {
		pub.peer.sendControl(&rtcp.PictureLossIndication{MediaSSRC: ssrc})
	}
}

// Resend asks the client for packets that are missing here too. On a congested path only the reader asks.
func (pub *publication) Resend(spatial uint8, seqs []uint16) {
	if ssrc := pub.stream(spatial); ssrc != 0 && len(seqs) > 0 && pub.peer.inbound.queue.Load() == 0 {
		pub.peer.sendNack(ssrc, seqs[:min(len(seqs), maxResend)])
	}
}

// stream returns the SSRC of an encoding, 0 before its first packet.
func (pub *publication) stream(spatial uint8) uint32 {
	if spatial >= relay.MaxSpatial {
		return 0
	}
	return pub.ssrc[spatial].Load()
}

// PublicationStats count what did not reach the track; the rest is in track.Stats.
type PublicationStats struct {
	Asked uint64            // packets the client was asked for again
	Drops map[string]uint64 // by reason
}

// PublicationStats returns the counters of a published track; none if there is none.
func (p *Peer) PublicationStats(id relay.TrackID) (st PublicationStats) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.up.sections {
		if s.pub != nil && s.pub.track.ID() == id {
			return PublicationStats{Asked: s.pub.nacked.Load(), Drops: s.pub.drops.Snapshot()}
		}
	}
	return st
}
