package media

import (
	"errors"
	"slices"
	"strings"

	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/track"
)

type subscription struct {
	publisher  string // publisher's identity
	node       string // node on which the track is published
	info       *livekit.TrackInfo
	codec      *livekit.SimulcastCodecInfo // nil if the client cannot decode any of the codecs
	sub        *rtc.Subscriber             // nil until added to the peer connection
	paused     bool                        // paused for lack of bandwidth
	mute       muteState
	audioLayer uint8 // the highest audio layer requested from sub
}

func (s *Subscriber) subscribe(m *roster.Member, info *livekit.TrackInfo) {
	s.p.Introduce(m.Info.Identity) // SDKs drop a track whose publisher they do not know
	sid := relay.TrackID(info.Sid)
	t, codec := s.source(m, info)
	sub := &subscription{publisher: m.Info.Identity, node: m.Node, info: info, codec: codec, mute: muteOf(m, info)}
	if codec == nil {
		s.add(sub)
		s.cannotDecode(info.Sid)
		return
	}
	if t == nil {
		return
	}
	s.add(sub)
	settings := s.settings[info.Sid]
	allowPause := s.p.Join().AllowPause
	down := rtc.Down{
		Sid: sid, Stream: s.streamID(m, info), Kind: t.Kind(), Mime: t.Mime(),
		Refused: func() { s.tracks.post(func() { s.codecRefused(sid, sub) }) },
		Paused:  settings.GetDisabled(), Muted: info.Muted, Stereo: info.Stereo, Class: s.tracks.class(m.Info.Identity, info),
		// When bandwidth is insufficient, video is paused only for clients that allow it. This matches LiveKit's
		// default.
		Keep: allowPause == nil || !*allowPause, Declared: declaredRates(info, codec), Simulcast: isSimulcast(codec),
	}
	if isAV1(codec) || len(info.Codecs) > 1 {
		down.Accepted = func(descriptor bool) { s.tracks.post(func() { s.codecAccepted(sid, sub, descriptor) }) }
	}
	if mayFallBack(info) && quirks.RequestsKeyframesUntilDecoded(s.p.Join().Client) {
		down.Undecodable = func(mime string) { s.tracks.post(func() { s.codecUndecodable(sid, sub, mime) }) }
	}
	down.CutTrailer = len(info.PacketTrailerFeatures) > 0 && !slices.Contains(s.p.Join().Client.GetCapabilities(), livekit.ClientInfo_CAP_PACKET_TRAILER)
	if info.Encryption != livekit.Encryption_NONE {
		down.Trailer = s.tracks.trailer
	}
	down.MaxSpatial, down.MaxTemporal = s.layers(info, codec, settings)
	sub.audioLayer = down.MaxTemporal
	if ranked(info) && !receivesAllAudio(s.p.Info()) {
		down.Loudest, down.Turn = &s.hearing.ranking, s.turnOf(m, info)
	}
	s.p.Do(func() {
		got, err := s.peer.Subscribe(down, t)
		s.tracks.post(func() { s.subscribed(sid, sub, got, err) })
	})
}

func (s *Subscriber) subscribed(sid relay.TrackID, sub *subscription, got *rtc.Subscriber, err error) {
	if s.subs[sid] != sub {
		return // the subscription was removed or replaced in the meantime
	}
	if err != nil {
		s.tracks.log.Warn("subscription failed", "identity", s.p.Info().Identity, "track", sid, "err", err)
		if errors.Is(err, rtc.ErrCodec) {
			s.cannotDecode(string(sid))
		} else {
			s.cannotDeliver(string(sid))
		}
		return
	}
	sub.sub = got
	if m, info := s.tracks.roster.Track(string(sid)); m != nil {
		s.refresh(sub, m, info)
	}
	got.Rank(s.tracks.class(sub.publisher, sub.info))
	s.apply(string(sid))
	s.applyAudioLayer(sub)
	s.sendStreamStates(sid)
}

func (s *Subscriber) add(sub *subscription) {
	s.subs[relay.TrackID(sub.info.Sid)] = sub
	s.slots.used[kindOf(sub.info)]++
	if s.listens {
		s.tracks.interests.add(sub.info.Sid, s)
	}
}

func (s *Subscriber) unsubscribe(sid relay.TrackID) {
	sub := s.subs[sid]
	if sub == nil {
		return
	}
	delete(s.subs, sid)
	delete(s.undecodable, sid)
	if !s.choices[string(sid)] {
		s.tracks.interests.remove(string(sid), s)
	}
	s.slots.used[kindOf(sub.info)]--
	s.slots.changed = true
	s.p.Do(func() { s.peer.Unsubscribe(sid) })
}

// streamID returns the media stream ID for a track. Browsers synchronize tracks that share a stream (sync_streams).
func (s *Subscriber) streamID(m *roster.Member, info *livekit.TrackInfo) string {
	if q := s.p.Quirks(); (s.tracks.syncStreams || q.Has(quirks.SyncStreams)) && !q.Has(quirks.StreamIsTrack) && info.Stream != "" {
		return m.Info.Sid + "|" + info.Stream
	}
	return m.Info.Sid + "|" + info.Sid
}

// refresh applies updated track info to a subscription. The subscriber may need to switch to a backup codec that has
// become available.
func (s *Subscriber) refresh(sub *subscription, m *roster.Member, info *livekit.TrackInfo) {
	if kindOf(info) != kindOf(sub.info) {
		return // only a faulty node reports this; an m-line cannot change its kind
	}
	s.slots.changed = s.slots.changed || info.Muted != sub.info.Muted
	s.followMute(sub, m, info)
	sub.info = info
	if sub.codec == nil {
		return
	}
	old := len(sub.codec.Layers)
	if c := codecOf(info, sub.codec.MimeType); c != nil {
		sub.codec = c
	}
	switch _, c := s.codecFor(m, info); {
	case c != nil && info.Type == livekit.TrackType_AUDIO && (len(info.Codecs) == 1 || sameCodec(c.MimeType, sub.codec.MimeType)):
		sub.codec = c // Opus or RED; every audio m-line accepts both
	case c != nil && sub.sub != nil && sub.sub.Negotiated() && !strings.EqualFold(c.MimeType, sub.codec.MimeType):
		s.recode(sub, m, info)
	case len(sub.codec.Layers) != old:
		s.apply(info.Sid)
	}
}

// source returns the relay track to send and its codec. The track is nil if it has ended, and both are nil if the
// client cannot decode any of the codecs.
func (s *Subscriber) source(m *roster.Member, info *livekit.TrackInfo) (t *track.Track, codec *livekit.SimulcastCodecInfo) {
	id, codec := s.codecFor(m, info)
	switch {
	case codec == nil:
		return nil, nil
	case m.Node == s.tracks.node.Self():
		return s.tracks.Local(id), codec
	}
	return s.tracks.acquire(m, info, id).track, codec
}

// codecFor returns the first codec that the client has not rejected and can fully decode, and its relay track ID.
// Without such a codec, it returns the first that the client has not rejected.
func (s *Subscriber) codecFor(m *roster.Member, info *livekit.TrackInfo) (id relay.TrackID, codec *livekit.SimulcastCodecInfo) {
	undecodable := s.undecodable[relay.TrackID(info.Sid)]
	decodes := func(c *livekit.SimulcastCodecInfo) bool {
		return !s.refused[strings.ToLower(c.MimeType)] && !s.impaired(c) && !slices.Contains(undecodable, c.MimeType)
	}
	if i := regression(info, decodes); i > 0 {
		return idOf(info, i), info.Codecs[i]
	}
	for i, c := range info.Codecs {
		at := idOf(info, i)
		if mime := m.Mime(string(at)); mime == "" || s.refused[strings.ToLower(mime)] {
			continue
		}
		if decodes(c) {
			return at, c
		}
		if codec == nil {
			id, codec = at, c
		}
	}
	return id, codec
}

// regression returns the index of a usable backup codec that replaces the primary one, or 0. With the backup policies
// REGRESSION and PREFER_REGRESSION (the client default), once any subscriber needs the backup codec, the others switch
// too, so that the publisher only has to encode one codec. With SIMULCAST the publisher sends both.
func regression(info *livekit.TrackInfo, usable func(*livekit.SimulcastCodecInfo) bool) int {
	for i, c := range info.Codecs {
		if info.BackupCodecPolicy != livekit.BackupCodecPolicy_SIMULCAST && i > 0 && c.Mid != "" && usable(c) {
			return i
		}
	}
	return 0
}

// mayFallBack reports whether another codec may help a client that decodes none of a track. With end-to-end
// encryption, the likely cause is a missing key.
func mayFallBack(info *livekit.TrackInfo) bool {
	return info.Type == livekit.TrackType_VIDEO && len(info.Codecs) > 1 && info.Encryption == livekit.Encryption_NONE
}

func isAV1(c *livekit.SimulcastCodecInfo) bool {
	return strings.EqualFold(c.GetMimeType(), "video/AV1")
}

// impaired reports whether the client decodes at most the lowest spatial layer of a stream in this codec.
func (s *Subscriber) impaired(c *livekit.SimulcastCodecInfo) bool {
	return s.lacksDescriptor && isAV1(c) && (isSVC(c) || !s.p.Quirks().Has(quirks.AV1OneLayerWithoutDescriptor))
}

// layers returns the highest layers to send. set holds the client's display settings for the track, or nil if there are
// none.
func (s *Subscriber) layers(info *livekit.TrackInfo, codec *livekit.SimulcastCodecInfo, set *livekit.UpdateTrackSettings) (spatial, temporal uint8) {
	switch {
	case info.Type == livekit.TrackType_AUDIO && receivesAllAudio(s.p.Info()):
		return 0, audio.Silent
	case ranked(info):
		return 0, s.hearing.layer
	case info.Type == livekit.TrackType_AUDIO:
		return 0, audio.Loud
	case set != nil:
		spatial, temporal = spatialFor(info, codec.GetLayers(), set), temporalFor(set.Fps)
	case s.p.Join().AdaptiveStream: // the client requests higher layers once it displays the track
		spatial, temporal = 0, relay.MaxTemporal-1
	default:
		spatial, temporal = relay.MaxSpatial-1, relay.MaxTemporal-1
	}
	if s.impaired(codec) && isSVC(codec) {
		spatial = 0
	}
	return spatial, temporal
}

// receivesAllAudio reports whether a participant receives all audio tracks rather than only the loudest.
func receivesAllAudio(info *livekit.ParticipantInfo) bool {
	return info.Kind == livekit.ParticipantInfo_EGRESS || info.Kind == livekit.ParticipantInfo_AGENT || info.Permission.GetRecorder()
}

func (s *Subscriber) apply(sid string) {
	set, sub := s.settings[sid], s.subs[relay.TrackID(sid)]
	if set == nil && !s.lacksDescriptor || sub == nil || sub.sub == nil {
		return
	}
	spatial, temporal := s.layers(sub.info, sub.codec, set)
	got, video := sub.sub, sub.info.Type == livekit.TrackType_VIDEO
	s.p.Do(func() {
		got.Pause(set.GetDisabled())
		if video {
			got.Select(spatial, temporal)
		}
	})
}

// codecAccepted selects the codec and layers of a subscription again, now that its m-line has been negotiated. Until
// then, the client is assumed to support the dependency descriptor, and the codec cannot change.
func (s *Subscriber) codecAccepted(sid relay.TrackID, sub *subscription, descriptor bool) {
	m, info := s.tracks.roster.Track(string(sid))
	if s.subs[sid] != sub || m == nil {
		return
	}
	if isAV1(sub.codec) && !descriptor && s.p.Quirks().Has(quirks.AV1NeedsDescriptor) {
		s.lacksDescriptor = true
	}
	if s.refresh(sub, m, info); s.impaired(sub.codec) {
		s.apply(info.Sid)
	}
}

// codecRefused switches a subscription to another codec. The rejected codec is not offered to the client again.
func (s *Subscriber) codecRefused(sid relay.TrackID, sub *subscription) {
	if s.subs[sid] != sub || sub.codec == nil {
		return
	}
	s.refused[strings.ToLower(sub.codec.MimeType)] = true
	if m, info := s.tracks.roster.Track(string(sid)); m != nil {
		s.recode(sub, m, info)
	}
}

// ReportUndecodable handles the built-in page's report that it decodes none of a video's primary codec. In an encrypted
// meeting, the page only counts the frames that it has decrypted.
func (s *Subscriber) ReportUndecodable(u *livekit.UndecodableVideo) {
	sid := relay.TrackID(u.GetTrackSid())
	sub := s.subs[sid]
	if sub != nil && (mayFallBack(sub.info) || livekit.Encrypts(s.p.Info()) && len(sub.info.Codecs) > 1) {
		s.codecUndecodable(sid, sub, sub.info.Codecs[0].MimeType)
	}
}

// codecUndecodable switches a subscription to a codec that the client may be able to decode, if the track has one.
func (s *Subscriber) codecUndecodable(sid relay.TrackID, sub *subscription, mime string) {
	m, info := s.tracks.roster.Track(string(sid))
	if s.subs[sid] != sub || m == nil || slices.Contains(s.undecodable[sid], mime) {
		return
	}
	s.undecodable[sid] = append(s.undecodable[sid], mime)
	s.tracks.log.Info("client does not decode the video that it receives",
		"identity", s.p.Info().Identity, "track", sid, "mime", mime)
	s.refresh(sub, m, info)
}

func (s *Subscriber) recode(sub *subscription, m *roster.Member, info *livekit.TrackInfo) {
	sid := relay.TrackID(info.Sid)
	t, codec := s.source(m, info)
	if sub.codec = codec; codec == nil {
		// Free the m-line, because SDKs report a subscribed track for every m-line that carries one.
		sub.sub = nil
		s.p.Do(func() { s.peer.Unsubscribe(sid) })
		s.cannotDecode(info.Sid)
		return
	}
	if t == nil {
		return
	}
	s.tracks.log.Info("switching subscription to another codec", "identity", s.p.Info().Identity, "track", sid, "mime", codec.MimeType)
	to := rtc.Variant{Track: t, Declared: declaredRates(info, codec), Simulcast: isSimulcast(codec)}
	s.p.Do(func() {
		err := s.peer.ChangeCodec(sid, to)
		s.tracks.post(func() {
			switch {
			case s.subs[sid] != sub:
			case errors.Is(err, rtc.ErrNotOffered):
				s.resubscribe(sid)
			case errors.Is(err, rtc.ErrCodec):
				s.codecRefused(sid, sub)
			case err != nil:
				s.tracks.log.Debug("failed to switch codec", "identity", s.p.Info().Identity, "track", sid, "err", err)
			default:
				s.apply(info.Sid)
			}
		})
	})
}

// resubscribe moves a subscription to a new m-line, which offers the codec that it needs now.
func (s *Subscriber) resubscribe(sid relay.TrackID) {
	undecodable := s.undecodable[sid]
	s.unsubscribe(sid)
	s.undecodable[sid] = undecodable
	s.Update()
	if s.subs[sid] == nil {
		delete(s.undecodable, sid)
	}
}

func (s *Subscriber) cannotDecode(sid string) {
	s.p.Tell(&livekit.SubscriptionResponse{TrackSid: sid, Err: livekit.SubscriptionError_SE_CODEC_UNSUPPORTED})
}

// cannotDeliver reports a failure for which the protocol has no error code, such as reaching a limit.
func (s *Subscriber) cannotDeliver(sid string) {
	s.p.Tell(&livekit.SubscriptionResponse{TrackSid: sid, Err: livekit.SubscriptionError_SE_UNKNOWN})
}

func (s *Subscriber) Paused(sid relay.TrackID, paused bool) {
	if sub := s.subs[sid]; sub != nil {
		sub.paused = paused
		s.sendStreamStates(sid)
	}
}

func (s *Subscriber) sendStreamStates(sids ...relay.TrackID) {
	var states []*livekit.StreamStateInfo
	for _, sid := range sids {
		sub := s.subs[sid]
		m := s.tracks.roster.Get(sub.publisher)
		if m == nil || sub.info.Type != livekit.TrackType_VIDEO {
			continue
		}
		state := &livekit.StreamStateInfo{ParticipantSid: m.Info.Sid, TrackSid: string(sid)}
		if sub.paused {
			state.State = livekit.StreamState_PAUSED
		}
		states = append(states, state)
	}
	if u := s.clientView.Videos(states...); u != nil {
		s.p.Tell(u)
	}
}
