package media

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
)

// Continue restores a track of a client that is migrating from another node, keeping its sid. known is the track's info
// from the roster, if any. Otherwise the client's own description is used, with the codecs from its token (see
// SessionCodecs). muted replaces the mute state of both. Continue returns false if the track cannot belong to the client.
func (p *Publisher) Continue(t *livekit.TrackPublishedResponse, known *livekit.TrackInfo, sessionCodecs []byte, muted bool) bool {
	claimed := t.GetTrack()
	if t.GetCid() == "" || len(t.Cid) > MaxName || len(p.pending) >= maxPending {
		return false
	}
	if p.find(claimed.GetSid()) != nil { // listed twice
		return true
	}
	if known == nil {
		switch m, info := p.tracks.roster.Track(claimed.GetSid()); {
		case m != nil && m.Info.Sid == p.p.Info().Sid:
			known = info // the previous node has reported the track in the meantime
		case m != nil || !plausible(claimed):
			return false
		default:
			known = withCodecs(claimed, sessionCodecs)
		}
	}
	info := proto.Clone(known).(*livekit.TrackInfo)
	info.Muted = muted
	if !p.mayPublish(info.Type, info.Source) {
		p.p.Tell(&livekit.TrackUnpublishedResponse{TrackSid: info.Sid})
		return true
	}
	pub := &publication{info: info, cid: t.Cid, resumed: true, known: true}
	e := expect(pub)
	e.CodecCids, e.Streams = cidsOf(info.Codecs[0]), streamsOf(info.Codecs[0])
	if err := p.await(e); err != nil {
		return false
	}
	p.pending[t.Cid] = pub
	p.restoreMute(pub)
	p.doubtMute(pub)
	return true
}

// cidsOf returns the track IDs that the client's offers may use to refer to a codec.
func cidsOf(c *livekit.SimulcastCodecInfo) []string {
	return slices.DeleteFunc([]string{c.Cid, c.SdpCid}, func(id string) bool { return id == "" })
}

func streamsOf(c *livekit.SimulcastCodecInfo) (streams []rtc.Stream) {
	for _, l := range c.Layers {
		streams = append(streams, rtc.Stream{Rid: l.Rid, SSRC: l.Ssrc, Repair: l.RepairSsrc})
	}
	return streams
}

// sessionCodecsLimit caps SessionCodecs, in bytes, because clients put their token in the URL. A simulcast
// codec takes about 170 bytes and an audio track 70.
const sessionCodecsLimit = 1536

// SessionCodecs returns the value for auth.Session.Codecs. livekit-client resumes with the track info that it received
// at publication, which lacks the layers' SSRCs and any backup codec that started later. The roster contains both, but
// is lost if the room's only node fails. Tracks that exceed the limit are omitted, audio first.
func (p *Publisher) SessionCodecs() []byte {
	pubs := slices.AppendSeq(slices.Collect(maps.Values(p.published)), maps.Values(p.pending))
	slices.SortFunc(pubs, func(a, b *publication) int {
		return cmp.Or(cmp.Compare(b.info.Type, a.info.Type), strings.Compare(a.info.Sid, b.info.Sid))
	})
	var out []byte
	for _, pub := range pubs {
		// Concatenated protobuf messages decode as a single message that contains all their tracks.
		one := &livekit.ParticipantInfo{Tracks: []*livekit.TrackInfo{{Sid: pub.info.Sid, Codecs: pub.info.Codecs}}}
		if more, err := (proto.MarshalOptions{}).MarshalAppend(out, one); err == nil && len(more) <= sessionCodecsLimit {
			out = more
		}
	}
	return out
}

// withCodecs returns a track with the codecs that SessionCodecs recorded for it, if any.
func withCodecs(t *livekit.TrackInfo, sessionCodecs []byte) *livekit.TrackInfo {
	var recorded livekit.ParticipantInfo
	if proto.Unmarshal(sessionCodecs, &recorded) != nil {
		return t
	}
	for _, r := range recorded.Tracks {
		if r.Sid == t.Sid && len(r.Codecs) > 0 {
			t = proto.CloneOf(t)
			t.Codecs = r.Codecs
			setLegacyFields(t)
		}
	}
	return t
}

func (p *Publisher) Awaits() bool { return len(p.pending) > 0 }

// probeDelay is how long RestartProbe waits after a takeover. libwebrtc does not start a bandwidth probe while it is
// waiting for the result of another one, and that wait times out after a second.
const probeDelay = 1500 * time.Millisecond

// RestartProbe makes a browser that migrated from another node probe its uplink again. The browser resets its estimate
// to 300 kbit/s when ICE selects the new path, and the probes it sends at that point are lost because DTLS is not up
// yet. The estimate would then grow by only 8% per second. An empty request for m-lines triggers an offer, and every
// answer triggers a probe (see sdp.UplinkBitrate).
func (p *Publisher) RestartProbe() {
	if p.probeAt.IsZero() || p.tracks.node.Now().Before(p.probeAt) {
		return
	}
	p.probeAt = time.Time{}
	sendsVideo := func(pub *publication) bool { return pub.info.Type == livekit.TrackType_VIDEO && !pub.info.Muted }
	if p.p.Join().Client.GetSdk() == livekit.ClientInfo_JS && slices.ContainsFunc(p.inOrder(), sendsVideo) {
		p.p.Tell(new(livekit.MediaSectionsRequirement))
	}
}

// NoteStreams records the RTP stream of each layer for the roster and the client's token. This is needed because
// clients identify their streams only when they start sending.
func (p *Publisher) NoteStreams() {
	if p.p.Quirks().Has(quirks.FixedCertificate) {
		return // clients with a fixed certificate cannot migrate
	}
	changed := false
	for _, pub := range p.published {
		if pub.info.Type != livekit.TrackType_VIDEO {
			continue
		}
		for i, c := range pub.info.Codecs {
			if noteLayers(c, p.peer.Streams(idOf(pub.info, i))) {
				changed = true
			}
		}
		pub.info.Layers = pub.info.Codecs[0].Layers
	}
	if changed {
		p.p.Changed()
	}
}

// noteLayers records the streams in c's layers and reports whether anything changed. It modifies a copy, because codecs
// may share their layers.
func noteLayers(c *livekit.SimulcastCodecInfo, streams [relay.MaxSpatial]rtc.Stream) bool {
	layers, changed := c.Layers, false
	for i, l := range layers[:min(len(layers), len(streams))] {
		s := streams[i]
		if s.SSRC == 0 || s.Rid == "" || s.Repair == 0 && l.Ssrc == s.SSRC {
			continue // the layer's stream is not fully known yet
		}
		if l.Ssrc != s.SSRC || l.RepairSsrc != s.Repair || l.Rid != s.Rid {
			layers = slices.Clone(layers)
			l = proto.Clone(l).(*livekit.VideoLayer)
			l.Ssrc, l.RepairSsrc, l.Rid = s.SSRC, s.Repair, s.Rid
			layers[i], changed = l, true
		}
	}
	if changed {
		c.Layers = layers
	}
	return changed
}

// followPublisher switches a subscription to the relay track of a publisher that has migrated to or from this node. It keeps
// the m-line, because a new one costs a negotiation, and makes the application attach the track again. It returns false if
// the caller must subscribe anew.
func (s *Subscriber) followPublisher(sub *subscription, m *roster.Member, info *livekit.TrackInfo) bool {
	t, codec := s.source(m, info)
	if t == nil || sub.sub == nil || kindOf(info) != kindOf(sub.info) || !sub.sub.Detach() {
		return false
	}
	sub.node, sub.codec = m.Node, codec
	sid := relay.TrackID(info.Sid)
	s.p.Do(func() {
		if s.peer.Recode(sid, t.Mime(), t) == nil {
			return
		}
		s.tracks.post(func() {
			if s.subs[sid] == sub {
				s.unsubscribe(sid)
				s.Update()
			}
		})
	})
	return true
}
