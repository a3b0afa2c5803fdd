package media

import (
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/track"
)

// addBackups creates a variant for each backup codec, skipping any that the client sends as its primary codec.
func (p *Publisher) addBackups(pub *publication) {
	listed := pub.info.Codecs[1:]
	pub.info.Codecs = pub.info.Codecs[:1:1]
	for _, info := range listed {
		if !pub.resumed {
			info.Cid = "" // a cid marks a codec that is being sent, but the Go SDK lists it in advance
		}
		if !sameCodec(info.MimeType, pub.info.MimeType) {
			p.addBackup(pub, info)
		}
	}
}

func (p *Publisher) addBackup(pub *publication, info *livekit.SimulcastCodecInfo) *variant {
	v := &variant{info: info, track: track.New(backupID(pub.info.Sid, info.MimeType), kindOf(pub.info), info.MimeType)}
	v.into = p.peer.BackupCodec(relay.TrackID(pub.info.Sid), v.track)
	if pub.info.Type == livekit.TrackType_AUDIO {
		v.gate = audio.NewGate(nil, nil) // not ranked, because it would compete with the primary codec for one slot
		v.track.SetClassifier(v.gate)
	}
	v.silence(pub.info.Muted)
	pub.variants, pub.info.Codecs = append(pub.variants, v), append(pub.info.Codecs, info)
	p.tracks.setLocal(v.track.ID(), local{v.track, p.restricted()})
	return v
}

func (p *Publisher) requestBackup(req *livekit.AddTrackRequest) (livekit.RequestResponse_Reason, string) {
	pub := p.published[relay.TrackID(req.Sid)]
	// The Go SDK leaves the type unset, which reads as audio.
	if pub == nil || req.Type != pub.info.Type && req.Type != livekit.TrackType_AUDIO {
		return livekit.RequestResponse_NOT_FOUND, "no such track to add a codec to"
	}
	if len(req.SimulcastCodecs) == 0 {
		return livekit.RequestResponse_INVALID_REQUEST, "a backup codec requires a codec name"
	}
	asked := req.SimulcastCodecs[0]
	mime := enabledCodec(p.Publishable(), pub.info.Type, asked.Codec)
	if sameCodec(mime, pub.info.MimeType) {
		return livekit.RequestResponse_INVALID_REQUEST, "the track already uses that codec"
	}
	v := pub.variant(backupID(req.Sid, mime))
	if v == nil {
		if len(pub.info.Codecs) >= maxCodecs {
			return livekit.RequestResponse_LIMIT_EXCEEDED, "too many codecs"
		}
		v = p.addBackup(pub, &livekit.SimulcastCodecInfo{MimeType: mime})
		if pub.info.Type == livekit.TrackType_VIDEO {
			v.info.VideoLayerMode = layerMode(mime)
		}
	}
	if v.info.Cid != req.Cid {
		p.withdraw(v.track.ID())
		if err := p.await(expectBackup(pub, v, req.Cid)); err != nil {
			return livekit.RequestResponse_LIMIT_EXCEEDED, err.Error()
		}
		layers := req.Layers
		if len(asked.Layers) > 0 {
			layers = asked.Layers
		}
		v.info.Cid, v.info.Layers = req.Cid, sortedLayers(pub.info.Type, layers)
	}
	p.p.Tell(&livekit.TrackPublishedResponse{Cid: req.Cid, Track: pub.info})
	p.p.Changed()
	return livekit.RequestResponse_OK, ""
}

// subscribedAudioCodecs returns the codecs that the client should send. The primary codec is always among them, because
// speaker detection reads its levels.
func (pub *publication) subscribedAudioCodecs() *livekit.SubscribedAudioCodecUpdate {
	out := &livekit.SubscribedAudioCodecUpdate{TrackSid: pub.info.Sid}
	for i, v := range pub.variants {
		out.SubscribedAudioCodecs = append(out.SubscribedAudioCodecs, &livekit.SubscribedAudioCodec{
			Codec: shortCodec(v.info.MimeType), Enabled: i == 0 || v.want != 0,
		})
	}
	return out
}

func expectBackup(pub *publication, v *variant, cid string) rtc.Expect {
	return rtc.Expect{Sid: relay.TrackID(pub.info.Sid), Cid: cid, Kind: kindOf(pub.info), Mime: v.info.MimeType, Into: v.into}
}

func (p *Publisher) expectBackups(pub *publication) {
	for _, v := range pub.variants[1:] {
		if v.info.Cid == "" {
			continue
		}
		e := expectBackup(pub, v, v.info.Cid)
		e.CodecCids, e.Streams = cidsOf(v.info), streamsOf(v.info)
		if err := p.await(e); err != nil {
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
