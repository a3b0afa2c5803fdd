package media

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/quirks"
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
)

// Continue expects a track of a client that comes from another node, and keeps its sid. known is its
// description in the roster, if any; otherwise the client's description counts, with the codecs from its
// token (see SessionCodecs). It returns false for a track that cannot be the client's.
func (p *Publisher) Continue(t *livekit.TrackPublishedResponse, known *livekit.TrackInfo, sessionCodecs []byte) bool {
	said := t.GetTrack()
	if t.GetCid() == "" || len(t.Cid) > MaxName || len(p.pending) >= maxPending {
		return false
	}
	if known == nil {
		switch m, info := p.tracks.roster.Track(said.GetSid()); {
		case m != nil && m.Info.Sid == p.p.Info().Sid:
			known = info // its old node has reported it meanwhile
		case m != nil || !plausible(said):
			return false
		default:
			known = withCodecs(said, sessionCodecs)
		}
	}
	info := proto.Clone(known).(*livekit.TrackInfo)
	info.Muted = said.Muted
	if !mayPublish(p.p.Info().Permission, info.Source) {
		p.p.Tell(&livekit.TrackUnpublishedResponse{TrackSid: info.Sid})
		return true
	}
	pub := &publication{info: info, cid: t.Cid, resumed: true, known: true}
	e := expect(pub)
	e.CodecCids, e.Streams = cidsOf(info.Codecs[0]), streamsOf(info.Codecs[0])
	if err := p.peer.Expect(e); err != nil {
		return false
	}
	p.pending[t.Cid] = pub
	return true
}

// cidsOf returns the track ids by which the client's offers may name a codec.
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

// SessionCodecs returns auth.Session.Codecs. livekit-client resumes with the description that it got when
// it published a track, which lacks the layers' SSRCs and any backup codec that started later. The roster has
// both, but is lost when the only node of a meeting fails. Tracks past the limit are left out, audio first.
func (p *Publisher) SessionCodecs() []byte {
	pubs := slices.AppendSeq(slices.Collect(maps.Values(p.published)), maps.Values(p.pending))
	slices.SortFunc(pubs, func(a, b *publication) int {
		return cmp.Or(cmp.Compare(b.info.Type, a.info.Type), strings.Compare(a.info.Sid, b.info.Sid))
	})
	var out []byte
	for _, pub := range pubs {
		// Concatenated protobuf messages decode as one, with all their tracks.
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
			settle(t)
		}
	}
	return t
}

// plausible limits a description by the client, which the whole room gets.
func plausible(t *livekit.TrackInfo) bool {
	const maxLayers, maxCodecs = 3, 4
	if len(t.Name) > MaxName || len(t.Stream) > MaxName || len(t.MimeType) > MaxName ||
		len(t.Codecs) == 0 || len(t.Codecs) > maxCodecs || len(t.Layers) > maxLayers || len(t.AudioFeatures) > maxFeatures {
		return false
	}
	return !slices.ContainsFunc(t.Codecs, func(c *livekit.SimulcastCodecInfo) bool {
		return len(c.Layers) > maxLayers || len(c.Cid) > MaxName || len(c.SdpCid) > MaxName || len(c.MimeType) > MaxName
	})
}

func (p *Publisher) Awaits() bool { return len(p.pending) > 0 }

// probeDelay is how long after a takeover RestartProbe waits. libwebrtc starts no probe while it awaits the
// result of another one, which it gives up after a second.
const probeDelay = 1500 * time.Millisecond

// RestartProbe makes a browser that came from another node measure its uplink again. It resets its estimate to
// 300 kbit/s when ICE selects the new path, and the probes that it sends then are lost because DTLS is not up.
// The estimate would grow by only 8% a second. An empty request for m-lines causes an offer, and every answer
// causes a probe (see sdp.UplinkBitrate).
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

// NoteStreams records the RTP stream of each layer, for the roster and the client's token: clients name
// their streams only at first.
func (p *Publisher) NoteStreams() {
	if p.p.Quirks().Has(quirks.FixedCertificate) {
		return // it cannot migrate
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

// noteLayers reports whether anything changed. Codecs may share their layers, so it changes a copy.
func noteLayers(c *livekit.SimulcastCodecInfo, streams [relay.MaxSpatial]rtc.Stream) bool {
	layers, changed := slices.Clone(c.Layers), false
	for i, l := range layers[:min(len(layers), len(streams))] {
		s := streams[i]
		if s.SSRC == 0 || s.Rid == "" || s.Repair == 0 && l.Ssrc == s.SSRC {
			continue // not known yet
		}
		if l.Ssrc != s.SSRC || l.RepairSsrc != s.Repair || l.Rid != s.Rid {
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
