package media

import (
	"strings"

	"maille/node/room/quirks"
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/track"
)

// addBackups creates a variant for each backup codec, skipping any that the client sends as its primary codec.
func (p *Publisher) addBackups(pub *publication) {
	listed := pub.info.Codecs[1:]
	pub.info.Codecs = pub.info.Codecs[:1:1]
	for _, info := range listed {
		if pub.info.Type == livekit.TrackType_VIDEO && !strings.EqualFold(info.MimeType, pub.info.MimeType) {
			p.addBackup(pub, info)
		}
	}
}

func (p *Publisher) addBackup(pub *publication, info *livekit.SimulcastCodecInfo) *variant {
	v := &variant{info: info, track: track.New(backupID(pub.info.Sid, info.MimeType), relay.Video, info.MimeType)}
	v.into = p.peer.BackupCodec(relay.TrackID(pub.info.Sid), v.track)
	v.track.Mute(pub.info.Muted)
	pub.variants, pub.info.Codecs = append(pub.variants, v), append(pub.info.Codecs, info)
	p.tracks.setLocal(v.track.ID(), local{v.track, p.restricted()})
	return v
}

func (p *Publisher) requestBackup(req *livekit.AddTrackRequest) (livekit.RequestResponse_Reason, string) {
	pub := p.published[relay.TrackID(req.Sid)]
	if pub == nil || pub.info.Type != req.Type {
		return livekit.RequestResponse_NOT_FOUND, "no such track to add a codec to"
	}
	if req.Type != livekit.TrackType_VIDEO || len(req.SimulcastCodecs) == 0 {
		return livekit.RequestResponse_INVALID_REQUEST, "a backup codec requires a video track and a codec name"
	}
	asked := req.SimulcastCodecs[0]
	mime := enabledCodec(quirks.Publishable(Codecs, p.p.Join().Client), req.Type, asked.Codec)
	if strings.EqualFold(mime, pub.info.MimeType) {
		return livekit.RequestResponse_INVALID_REQUEST, "the track already uses that codec"
	}
	v := pub.variant(backupID(req.Sid, mime))
	if v == nil {
		if len(pub.info.Codecs) >= maxCodecs {
			return livekit.RequestResponse_LIMIT_EXCEEDED, "too many codecs"
		}
		v = p.addBackup(pub, &livekit.SimulcastCodecInfo{MimeType: mime, VideoLayerMode: layerMode(mime)})
	}
	if v.info.Cid != req.Cid {
		if err := p.peer.Expect(expectBackup(pub, v, req.Cid)); err != nil {
			return livekit.RequestResponse_LIMIT_EXCEEDED, err.Error()
		}
		layers := req.Layers
		if len(asked.Layers) > 0 {
			layers = asked.Layers
		}
		v.info.Cid, v.info.Layers = req.Cid, sortedLayers(req.Type, layers)
	}
	p.p.Tell(&livekit.TrackPublishedResponse{Cid: req.Cid, Track: pub.info})
	p.p.Changed()
	return livekit.RequestResponse_OK, ""
}

func expectBackup(pub *publication, v *variant, cid string) rtc.Expect {
	return rtc.Expect{Sid: relay.TrackID(pub.info.Sid), Cid: cid, Kind: relay.Video, Mime: v.info.MimeType, Into: v.into}
}

func (p *Publisher) expectBackups(pub *publication) {
	for _, v := range pub.variants[1:] {
		if v.info.Cid == "" {
			continue
		}
		e := expectBackup(pub, v, v.info.Cid)
		e.CodecCids, e.Streams = cidsOf(v.info), streamsOf(v.info)
		if err := p.peer.Expect(e); err != nil {
			p.tracks.log.Debug("failed to restore backup codec after takeover", "track", pub.info.Sid, "err", err)
		}
	}
}

func (p *Publisher) backupStarted(pub *publication, t rtc.Published) {
	v := pub.variant(t.Track.ID())
	if v == nil {
		return
	}
	v.info.Mid = t.Mid
	if t.SdpCid != t.Cid {
		v.info.SdpCid = t.SdpCid
	}
	p.p.Changed()
	p.tracks.log.Info("backup codec published", "identity", p.p.Info().Identity, "track", t.Sid, "mime", t.Mime, "encodings", t.Encodings)
}

// backupStopped records that the client stopped sending a backup codec. The client may restart it later.
func (p *Publisher) backupStopped(id relay.TrackID) {
	if pub := p.published[sidOf(id)]; pub != nil {
		if v := pub.variant(id); v != nil {
			v.info.Cid, v.info.SdpCid, v.info.Mid = "", "", ""
			p.p.Changed()
		}
	}
}
