package media

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/room/sid"
	"maille/node/rtc"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay"
	"maille/relay/audio"
)

// Limits for one participant.
const (
	maxPending = 20 // tracks requested but not yet negotiated (LiveKit's value)
	maxTracks  = 32 // concurrent tracks: camera, screen, their audio, and several more screens
	maxQueued  = 3  // requests waiting for the same cid to become free (LiveKit's value)
	// MaxName is the maximum length in bytes of names that are sent to every client in the room.
	MaxName = 256
)

type Publisher struct {
	tracks *Tracks
	p      Participant
	peer   *rtc.Peer

	pending   map[string]*publication        // requested but not yet negotiated, by cid
	queued    []queuedRequest                // requests whose cid is in use, oldest first
	published map[relay.TrackID]*publication // by sid
	forwarded map[string]*publication        // forwarded tracks, by sid in the source room
	count     int                            // total number of tracks published so far
	probeAt   time.Time                      // when RestartProbe should trigger a probe; zero if none is due
	ended     []endedTrack                   // tracks whose unpublish notification is delayed
	// requestedAt holds the tracks and backup codecs that await their m-line; see ExpireRequests.
	requestedAt map[relay.TrackID]time.Time
	// Permission specifies who may subscribe. If it is nil, everyone may.
	Permission *livekit.SubscriptionPermission
}

func (t *Tracks) NewPublisher(p Participant, peer *rtc.Peer) *Publisher {
	return &Publisher{
		tracks: t, p: p, peer: peer, pending: make(map[string]*publication),
		published: make(map[relay.TrackID]*publication), requestedAt: make(map[relay.TrackID]time.Time),
	}
}

// Add handles an AddTrackRequest. The track itself arrives in one of the client's next offers.
func (p *Publisher) Add(req *livekit.AddTrackRequest) {
	if proto.Size(req) > maxTrackBytes {
		p.tracks.node.Refuse(rejection.Track)
		p.p.Answer(nil, livekit.RequestResponse_LIMIT_EXCEEDED, "the track's description is too long")
		return
	}
	if why, text := p.add(req); why != livekit.RequestResponse_OK {
		p.p.Answer(req, why, text)
	}
}

func (p *Publisher) add(req *livekit.AddTrackRequest) (livekit.RequestResponse_Reason, string) {
	switch err := checkRequest(req); {
	case req.Type != livekit.TrackType_AUDIO && req.Type != livekit.TrackType_VIDEO:
		return livekit.RequestResponse_UNSUPPORTED_TYPE, "only audio and video tracks can be added"
	case err != nil:
		return livekit.RequestResponse_INVALID_REQUEST, err.Error()
	case req.Sid != "": // it has the kind and the source of a track that is permitted, whatever the request says
		return p.requestBackup(req)
	case !livekit.SourceFits(req.Type, req.Source):
		return livekit.RequestResponse_INVALID_REQUEST, fmt.Sprintf("a track of type %v cannot have the source %v", req.Type, req.Source)
	case !p.mayPublish(req.Type, req.Source):
		return livekit.RequestResponse_NOT_ALLOWED, "not allowed to publish this source"
	}
	pub := p.pending[req.Cid]
	switch {
	case pub != nil: // duplicate of a pending request
		p.requestedAt[relay.TrackID(pub.info.Sid)] = p.tracks.node.Now()
	case p.uses(req.Cid):
		return p.queue(req)
	case len(p.pending) >= maxPending || len(p.published) >= maxTracks:
		p.tracks.node.Refuse(rejection.Track)
		return livekit.RequestResponse_LIMIT_EXCEEDED, "too many tracks"
	default:
		info := newTrackInfo(sid.Track(req.Type, req.Source), req, p.Publishable())
		if info.Source == livekit.TrackSource_SCREEN_SHARE { // tells late joiners which presenter is the newest
			info.Version = &livekit.TimedVersion{UnixMicro: p.tracks.node.Now().UnixMicro()}
		}
		pub = &publication{info: info, cid: req.Cid}
		e := expect(pub)
		// RED cannot be split into its blocks when an SDK has encrypted it.
		splittable := req.Encryption == livekit.Encryption_NONE || livekit.Encrypts(p.p.Info())
		if e.Kind == relay.Audio && !req.DisableRed && splittable {
			e.Mime = rtc.MimeRED
		}
		for _, c := range req.SimulcastCodecs {
			if c.Cid != "" {
				e.CodecCids = append(e.CodecCids, c.Cid)
			}
		}
		if err := p.await(e); err != nil {
			return livekit.RequestResponse_LIMIT_EXCEEDED, err.Error()
		}
		p.pending[req.Cid] = pub
		p.inheritMute(pub)
	}
	p.p.Tell(&livekit.TrackPublishedResponse{Cid: pub.cid, Track: pub.info})
	return livekit.RequestResponse_OK, ""
}

// Publishable returns the codecs that the client may publish.
func (p *Publisher) Publishable() []*livekit.Codec {
	return quirks.Publishable(p.tracks.codecs, p.p.Join().Client)
}

func (p *Publisher) mayPublish(kind livekit.TrackType, source livekit.TrackSource) bool {
	return livekit.MayPublish(p.p.Info().Permission, kind, source)
}

func expect(pub *publication) rtc.Expect {
	return rtc.Expect{
		Sid: relay.TrackID(pub.info.Sid), Cid: pub.cid, Kind: kindOf(pub.info), Mime: pub.info.MimeType,
		Stereo: pub.info.Stereo, NoDTX: pub.info.DisableDtx,
	}
}

func (p *Publisher) uses(cid string) bool {
	for _, pub := range p.published {
		if pub.cid == cid {
			return true
		}
	}
	return false
}

// queue defers a request whose cid is still used by an earlier track, because the offer that removes the earlier track
// is still in flight.
func (p *Publisher) queue(req *livekit.AddTrackRequest) (livekit.RequestResponse_Reason, string) {
	same := 0
	for _, q := range p.queued {
		if q.Cid == req.Cid {
			same++
		}
	}
	if same >= maxQueued || len(p.pending)+len(p.queued) >= maxPending {
		return livekit.RequestResponse_LIMIT_EXCEEDED, "too many queued tracks with that cid"
	}
	p.queued = append(p.queued, queuedRequest{proto.CloneOf(req), p.tracks.node.Now()})
	return livekit.RequestResponse_QUEUED, "the previous track with this cid has not ended yet"
}

func (p *Publisher) Started(t rtc.Published) {
	delete(p.requestedAt, t.Track.ID())
	if pub := p.published[t.Sid]; pub != nil {
		p.backupStarted(pub, t)
		return
	}
	pub := p.pending[t.Cid]
	if pub == nil || relay.TrackID(pub.info.Sid) != t.Sid {
		return
	}
	delete(p.pending, t.Cid)
	pub.negotiated(t)
	p.addBackups(pub)
	if pub.resumed {
		pub.mutedAt = p.tracks.node.Now() // the client is about to see the track in a participant update
		p.expectBackups(pub)
		p.probeAt = p.tracks.node.Now().Add(probeDelay)
	} else {
		pub.probing = probingIntervals
	}
	p.publish(pub)
	p.tracks.log.Info("track published", "identity", p.p.Info().Identity, "track", t.Sid, "mime", t.Mime, "encodings", t.Encodings)
}

func (p *Publisher) publish(pub *publication) {
	pub.order, p.count, pub.publishedAt = p.count, p.count+1, p.tracks.node.Now()
	p.published[relay.TrackID(pub.info.Sid)] = pub
	p.p.Info().IsPublisher = true
	if pub.info.Type == livekit.TrackType_AUDIO {
		pub.meter, pub.voice = audio.NewMeter(p.tracks.Speech), p.tracks.voiceOf(pub.info, p.p.Info().Identity, false)
		v := pub.variants[0]
		v.gate = audio.NewGate(pub.voice, pub.meter)
		if v.bridge == nil && quirks.UsesLibwebrtc(p.p.Join().Client) {
			v.gate.ExpectSilence()
		}
		v.track.SetClassifier(v.gate)
	}
	pub.silence(pub.info.Muted)
	p.tracks.setLocal(relay.TrackID(pub.info.Sid), local{pub.variants[0].track, p.restricted()})
	p.p.Changed()
}

// Stopped handles the end of a track or backup codec, or an offer that contains no supported codec for the track.
func (p *Publisher) Stopped(id relay.TrackID) {
	for cid, pub := range p.pending {
		if relay.TrackID(pub.info.Sid) == id {
			delete(p.pending, cid)
			p.sendUnpublished(pub)
			return
		}
	}
	pub := p.published[id]
	if pub == nil {
		p.backupStopped(id)
		return
	}
	p.retract(pub)
	p.p.Changed()
	i := slices.IndexFunc(p.queued, func(q queuedRequest) bool { return q.Cid == pub.cid })
	if i >= 0 && !p.uses(pub.cid) {
		next := p.queued[i]
		p.queued = slices.Delete(p.queued, i, i+1)
		p.Add(next.AddTrackRequest)
	}
}

// retract makes a track unavailable. The relay track of the primary codec is closed by the peer connection.
func (p *Publisher) retract(pub *publication) {
	delete(p.published, relay.TrackID(pub.info.Sid))
	if pub.voice != nil {
		pub.voice.Leave()
	}
	for i, v := range pub.variants {
		p.tracks.setLocal(v.track.ID(), local{})
		if i > 0 {
			p.withdraw(v.track.ID())
			v.track.Close()
		}
	}
}

func (p *Publisher) Close() {
	for _, pub := range p.published {
		p.retract(pub)
	}
}

// Permitted unpublishes the tracks that are no longer permitted. The node enforces this because the client may be slow
// to comply, or may not comply at all.
func (p *Publisher) Permitted() {
	end := func(pub *publication) bool {
		if p.mayPublish(pub.info.Type, pub.info.Source) {
			return false
		}
		p.peer.Unpublish(relay.TrackID(pub.info.Sid))
		p.sendUnpublished(pub)
		return true
	}
	for _, pub := range p.published {
		if end(pub) {
			p.retract(pub)
		}
	}
	maps.DeleteFunc(p.pending, func(_ string, pub *publication) bool { return end(pub) })
}

// TellScreenEnded makes the client unpublish its screen and that screen's audio. An SDK would otherwise publish them
// again in its next session. The caller must end this session, because the node keeps the tracks.
func (p *Publisher) TellScreenEnded() {
	tell := func(pub *publication) {
		switch pub.info.Source {
		case livekit.TrackSource_SCREEN_SHARE, livekit.TrackSource_SCREEN_SHARE_AUDIO:
			p.p.Tell(&livekit.TrackUnpublishedResponse{TrackSid: pub.info.Sid})
		}
	}
	for _, pub := range p.published {
		tell(pub)
	}
	for _, pub := range p.pending {
		tell(pub)
	}
}

func (p *Publisher) UpdateAudio(u *livekit.UpdateLocalAudioTrack) {
	pub := p.published[relay.TrackID(u.GetTrackSid())]
	if pub == nil || pub.info.Type != livekit.TrackType_AUDIO {
		p.p.Answer(u, livekit.RequestResponse_NOT_FOUND, "no such audio track")
		return
	}
	if len(u.Features) > maxFeatures {
		p.p.Answer(nil, livekit.RequestResponse_LIMIT_EXCEEDED, "too many audio features")
		return
	}
	pub.info.Stereo, pub.info.DisableDtx = false, false
	setFeatures(pub.info, u.Features)
	p.p.Changed()
}

func (p *Publisher) UpdateVideo(u *livekit.UpdateLocalVideoTrack) {
	pub := p.published[relay.TrackID(u.GetTrackSid())]
	if pub == nil || pub.info.Type != livekit.TrackType_VIDEO {
		p.p.Answer(u, livekit.RequestResponse_NOT_FOUND, "no such video track")
		return
	}
	pub.info.Width, pub.info.Height = u.Width, u.Height
	p.p.Changed()
}

func (p *Publisher) Describe(m *roster.Member) {
	m.Permission = p.Permission
	for _, pub := range p.inOrder() {
		m.Info.Tracks = append(m.Info.Tracks, proto.Clone(pub.info).(*livekit.TrackInfo))
		for _, v := range pub.variants {
			m.Tracks = append(m.Tracks, &roompb.TrackFacts{Sid: string(v.track.ID()), Mime: v.track.Mime()})
		}
	}
}

func (p *Publisher) inOrder() []*publication {
	return slices.SortedFunc(maps.Values(p.published), func(a, b *publication) int { return a.order - b.order })
}

func (p *Publisher) Sids() (out []string) {
	for _, pub := range p.published {
		out = append(out, pub.info.Sid)
	}
	for _, pub := range p.pending {
		out = append(out, pub.info.Sid)
	}
	slices.Sort(out)
	return out
}
