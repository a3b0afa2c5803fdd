package rtc

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/pion/rtcp"

	"maille/node/rtc/rtpio"
	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/track"
)

const (
	// maxExpected limits the announced tracks that have no m-line yet. It equals the number of m-lines that an offer
	// may contain. The room has a lower limit for pending AddTrack requests, but that limit does not count backup
	// codecs.
	maxExpected = sdp.MaxOfferSections
	// maxResend limits the packets in one retransmission request from other nodes, because a client retransmits only a
	// limited burst at a time.
	maxResend = 128
)

// uplink is the state of the tracks that the client publishes on this peer. It is guarded by Peer.mu.
type uplink struct {
	peer *Peer

	expected    []expected // oldest first
	offers      uint64     // number of offers received
	sections    map[string]*upSection
	readers     map[*reader]struct{}
	ufrag       string
	answers     int                   // number of answers sent
	ids         extensionIDs          // shared by all sections (RFC 8843 section 9.1)
	streamNames map[uint32]streamName // mid and rid by SSRC; see uplink.name
	// unidentified is also keyed by SSRC. The last packets of unpublished tracks leave entries behind, so it is emptied
	// when it has maxStreams of them.
	unidentified map[uint32]*unidentifiedStream
}

// expected is an Expect that has not been matched to a section yet.
type expected struct {
	Expect
	offers uint64 // number of offers received before the Expect
}

// upSection is a section of the client's last offer in which it sends.
type upSection struct {
	sdp.Section
	codec sectionCodec
	since uint64       // number (from 1) of the first offer that had this track in this section
	pub   *publication // nil until matched with an Expect
	ended bool         // set by Unpublish; the client may still be sending
	// spare marks a section with the same track as another section. This happens when a client publishes a track twice
	// and abandons one of the publications.
	spare bool
	// unwanted holds the discarded streams of an ended or spare section. The next track may reuse their SSRCs.
	unwanted []*rtpio.Stream
}

// Expect announces a track that the client may publish. Its m-line may already have been negotiated.
func (p *Peer) Expect(e Expect) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.up.expected) >= maxExpected {
		return limit("pending tracks", len(p.up.expected)+1, maxExpected)
	}
	p.up.expected = append(p.up.expected, expected{e, p.up.offers})
	p.do(p.up.match)
	return nil
}

// TrackID returns the ID of the announced relay track. For a backup codec, it differs from Sid.
func (e *Expect) TrackID() relay.TrackID {
	if e.Into != nil {
		return e.Into.pub.track.ID()
	}
	return e.Sid
}

// Withdraw cancels the Expect with the given TrackID. It returns false if no such Expect is waiting for an m-line.
func (p *Peer) Withdraw(id relay.TrackID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := len(p.up.expected)
	p.up.expected = slices.DeleteFunc(p.up.expected, func(e expected) bool { return e.TrackID() == id })
	return len(p.up.expected) < before
}

// requestedMime returns the codec of the section's active publication or pending AddTrack request. The caller holds mu.
func (u *uplink) requestedMime(s *sdp.Section) string {
	if known := u.sections[s.Mid]; known != nil && known.TrackID == s.TrackID && known.pub != nil {
		return known.codec.mime
	}
	if i := slices.IndexFunc(u.expected, func(e expected) bool { return e.names(s) }); i >= 0 {
		return u.expected[i].Mime
	}
	return ""
}

// adopt updates the published tracks to match the sections of the client's offer. The client must use the first codec
// of each section. Packets with other codecs are dropped, because a track's codec must not change while it has
// subscribers. The caller holds mu.
func (u *uplink) adopt() {
	before := u.sections
	u.sections, u.ids = make(map[string]*upSection), make(extensionIDs)
	for _, s := range u.peer.sections {
		if !s.theirs.Sends {
			continue
		}
		if len(s.codecs) == 0 {
			u.rejectExpected(s.theirs)
			continue
		}
		ids := extensionIDs(s.theirs.Extensions())
		maps.Copy(u.ids, ids)
		known := before[s.mid]
		if known == nil || known.TrackID != s.theirs.TrackID || known.Kind != s.theirs.Kind {
			known = &upSection{since: u.offers}
		} else {
			delete(before, s.mid)
		}
		known.Section, known.codec = *s.theirs, sendingCodec(s.codecs, ids)
		known.Lines = nil // large, and not needed after negotiation
		u.sections[s.mid] = known
	}
	u.peer.media.SetCongestionControl(u.ids[uriTransportCC])
	for _, s := range before {
		u.unpublish(s, false)
	}
	u.forgetNames()
	u.match()
}

// rejectExpected cancels the pending publication for a section without a supported codec. It would otherwise be matched
// to the next section of its kind. The caller holds mu.
func (u *uplink) rejectExpected(s *sdp.Section) {
	p := u.peer
	i := slices.IndexFunc(u.expected, func(e expected) bool { return e.names(s) })
	if i < 0 {
		return
	}
	id := u.expected[i].TrackID()
	u.expected = slices.Delete(u.expected, i, i+1)
	p.log.Info("track has no supported codec", "track", id)
	p.post(func() { p.h.Unpublished(id) })
}

// names reports whether the section has one of the announced track IDs.
func (e *Expect) names(s *sdp.Section) bool {
	return relayKind(s.Kind) == e.Kind && s.TrackID != "" && (s.TrackID == e.Cid || slices.Contains(e.CodecCids, s.TrackID))
}

// match pairs announced tracks with sections and publishes them. It matches by ID first. Because some browsers rewrite
// IDs, it then falls back to the oldest section of the same kind. That section must come from an offer after the
// announcement, since an earlier one belongs to another track. The caller holds mu.
func (u *uplink) match() {
	waiting := slices.SortedFunc(maps.Values(u.sections), func(a, b *upSection) int {
		return cmp.Or(len(a.Mid)-len(b.Mid), strings.Compare(a.Mid, b.Mid))
	})
	for _, exact := range []bool{true, false} {
		for _, s := range waiting {
			s.spare = s.pub == nil && s.TrackID != "" && slices.ContainsFunc(waiting, func(other *upSection) bool {
				return other.pub != nil && other.TrackID == s.TrackID
			})
			i := slices.IndexFunc(u.expected, func(e expected) bool {
				return e.names(&s.Section) || !exact && !s.spare && relayKind(s.Kind) == e.Kind && s.since > e.offers
			})
			if s.pub != nil || s.ended || i < 0 {
				continue
			}
			e := u.expected[i].Expect
			u.expected = slices.Delete(u.expected, i, i+1)
			if e.Into != nil && e.Into.pub.track.Mime() != s.codec.mime {
				u.peer.log.Info("backup codec not negotiated", "track", e.Into.pub.track.ID(), "mime", s.codec.mime)
				continue
			}
			u.publish(s, e)
		}
	}
}

func (u *uplink) publish(s *upSection, e Expect) {
	p := u.peer
	s.reassign()
	u.nameStreams(s.Mid, e.Streams)
	if e.Into != nil {
		s.pub = e.Into.pub
	} else {
		t := track.New(e.Sid, e.Kind, s.codec.mime, track.WithClock(p.engine.now))
		s.pub = &publication{peer: p, sid: e.Sid, track: t, stereo: e.Stereo, dtx: !e.NoDTX}
	}
	s.pub.track.SetMonitor(p.engine.faults)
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
func (u *uplink) unpublish(s *upSection, closeBackup bool) {
	for r := range u.readers {
		if r.section == s {
			delete(u.readers, r)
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
	u.peer.post(func() {
		if closeBackup || !pub.backup {
			pub.track.Close()
		}
		u.peer.h.Unpublished(pub.track.ID())
	})
}

// reassign releases the section's discarded streams, so that they are identified again.
func (s *upSection) reassign() {
	for _, stream := range s.unwanted {
		stream.Reassign()
	}
	s.unwanted = nil
}

// Unpublish ends a track, including its backup codecs. Any packets that the client still sends are dropped.
func (p *Peer) Unpublish(sid relay.TrackID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.up.expected = slices.DeleteFunc(p.up.expected, func(e expected) bool { return e.Sid == sid })
	for _, s := range p.up.sections {
		if s.pub != nil && s.pub.sid == sid {
			p.do(func() { p.up.unpublish(s, true) })
		}
	}
}

// publication is the relay.Source of a track that this peer's client sends.
type publication struct {
	peer        *Peer
	sid         relay.TrackID // the ID that clients know; a backup codec's track has a different ID
	track       *track.Track
	backup      bool // see BackupCodec; the peer must not close the track
	stereo, dtx bool
	ssrc        [relay.MaxSpatial]atomic.Uint32 // 0 until the encoding's first packet
	drops       relay.Drops
	nacked      atomic.Uint64 // packets NACKed to the client

	demand    atomic.Uint32 // a relay.LayerSet
	notifying atomic.Bool   // a Handler.Demand call is queued
}

// BackupCodec is a codec that a client may send in addition to its primary codec. Its relay track exists even while the
// client is not sending it, so that other nodes can request it. The track's owner closes it.
type BackupCodec struct{ pub *publication }

// BackupCodec makes the client the source of t, a backup codec of the track sid. Handler.Demand reports the demand for
// t immediately. No packets arrive until an Expect that refers to the result has been matched to a section.
func (p *Peer) BackupCodec(sid relay.TrackID, t *track.Track) *BackupCodec {
	f := &BackupCodec{pub: &publication{peer: p, sid: sid, track: t, backup: true}}
	t.SetSource(f.pub)
	return f
}

// Demand notifies the handler. Updates are coalesced, so the handler only gets the latest set.
func (pub *publication) Demand(want relay.LayerSet) {
	pub.demand.Store(uint32(want))
	if pub.notifying.Swap(true) {
		return
	}
	pub.peer.post(func() {
		pub.notifying.Store(false)
		pub.peer.h.Demand(pub.track.ID(), relay.LayerSet(pub.demand.Load()))
	})
}

// Keyframe requests a keyframe from the client. Package track rate-limits the requests.
func (pub *publication) Keyframe(spatial uint8) {
	if ssrc := pub.stream(spatial); ssrc != 0 {
		pub.peer.do(func() { pub.peer.sendControl(&rtcp.PictureLossIndication{MediaSSRC: ssrc}) })
	}
}

// Resend NACKs requested packets that this node is also missing. It does nothing while the uplink is congested, when
// only the stream's reader sends NACKs.
func (pub *publication) Resend(spatial uint8, seqs []uint16) {
	if ssrc := pub.stream(spatial); ssrc != 0 && len(seqs) > 0 && pub.peer.inbound.queue.Load() == 0 {
		pub.peer.do(func() { pub.peer.sendNack(ssrc, seqs[:min(len(seqs), maxResend)]) })
	}
}

// stream returns the SSRC of an encoding, 0 before its first packet.
func (pub *publication) stream(spatial uint8) uint32 {
	if spatial >= relay.MaxSpatial {
		return 0
	}
	return pub.ssrc[spatial].Load()
}

// PublicationStats counts packets that did not reach the track. For all others, see track.Stats.
type PublicationStats struct {
	Asked uint64            // packets NACKed to the client
	Drops map[string]uint64 // by reason
}

// PublicationStats returns the counters of a published track, or the zero value if there is no such track.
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
