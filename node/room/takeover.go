package room

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/data"
	"maille/node/room/quirks"
	"maille/node/room/sid"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A client can resume on another node if its own node has failed or asked it to migrate. The new node takes over the
// participant using its record or, if there is none, the client's token. The client keeps its peer connections
// and receives a new DTLS fingerprint. Its tracks keep their sids, so other participants only notice a short pause.
//
// The new node reports the participant once the client's tracks have arrived. Until then, the other nodes keep using
// the old node's report. After that, the old node removes the participant.

const (
	// takeoverTimeout is how long to wait for the client's tracks (LiveKit's migration wait).
	takeoverTimeout = 3 * time.Second
	// stalledOfferTimeout is added while the client still sends its messages to the old node, which stops reading them when
	// the takeover completes. The sum stays below liveness.ResumeWithin.
	stalledOfferTimeout = 4 * time.Second
	// syncTimeout is how long to wait for the sync_state of a client with quirks.SyncAfterConnect before sending it an
	// offer. A client whose transport is still connected sends it within one RTT.
	syncTimeout = 400 * time.Millisecond
	// transportTimeout is how long such a client may then take to connect (the Swift SDK's own timeout).
	transportTimeout = 10 * time.Second
)

type takeoverState struct {
	prior *roompb.Member // see priorSession
	// tracks holds the participant's published tracks by sid. The value is nil for tracks known only from the token.
	tracks   map[string]*livekit.TrackInfo
	codecs   []byte // from the token, see auth.Session
	deadline time.Time
	synced   bool // the client sent its sync_state
	offered  bool // the node sent an offer without waiting for the sync_state
	// dataTracks holds the sids of the participant's data tracks.
	dataTracks []string
}

// priorSession returns the record of the session to resume, and its tracks in the form of takeoverState.tracks.
// It returns nil if this node does not know the session or the session has ended. JoinedNs is 0 if the session is known
// only from the token.
func (ss *Sessions) priorSession(j *signal.Join) (*roompb.Member, map[string]*livekit.TrackInfo) {
	s := j.Claims.Session
	if s != nil && (s.Room != ss.room.Sid() || s.Sid == "" || j.ParticipantSid != "" && s.Sid != j.ParticipantSid) {
		s = nil
	}
	if ss.expulsion(j) != nil {
		return nil, nil
	}
	prior := new(roompb.Member)
	if m := ss.roster.Get(j.Identity); m != nil {
		if m.Node == ss.env.Self() || j.ParticipantSid == "" || m.Info.Sid != j.ParticipantSid {
			return nil, nil
		}
		prior = proto.CloneOf(m.Member)
	} else {
		// If this node ended the session, it also closed the peer connections, so the client cannot reuse them.
		left := ss.room.participantView.Left(j.Identity)
		sid := j.ParticipantSid
		if s != nil {
			sid = s.Sid
		}
		t := ss.roster.Tombstone(sid)
		switch {
		case left != nil && left.Sid == sid && livekit.NodeOf(left) == ss.env.Self(), t.GetEnded():
			return nil, nil
		case t != nil && t.Member.Info.Identity == j.Identity:
			prior = proto.CloneOf(t.Member)
		case s == nil:
			return nil, nil
		default:
			prior.Info = &livekit.ParticipantInfo{Sid: s.Sid, JoinedAt: s.Joined / 1000, JoinedAtMs: s.Joined}
		}
	}
	tracks := make(map[string]*livekit.TrackInfo)
	if s != nil && s.Sid == prior.Info.Sid {
		prior.Version = max(prior.Version, uint64(s.Version))
		for _, sid := range s.Tracks {
			tracks[sid] = nil
		}
	}
	for _, t := range prior.Info.Tracks {
		tracks[t.Sid] = t
	}
	return prior, tracks
}

// takeOver takes over a participant from another node. It returns nil if that is not possible.
func (s *Session) takeOver(ctx context.Context, c signal.Conn) *Participant {
	r, known := s.room, false
	_ = r.call(func() {
		prior, _ := r.Sessions.priorSession(s.join)
		known = prior != nil
	})
	q := quirks.Of(s.join.Client, s.join.SinglePC)
	if !known || q.Has(quirks.FixedCertificate) {
		return nil
	}
	if q.Has(quirks.DropsUnlisted) {
		r.capacity.awaitFirstReports(ctx)
	}
	p, err := r.connect(s.join, true)
	if err != nil {
		r.log.Warn("session takeover failed", "identity", s.join.Identity, "err", err)
		return nil
	}
	taken := false
	if r.call(func() { _ = r.faults.guard(p, func() { taken = r.Sessions.continueSession(p, c) }) }) != nil || !taken {
		p.release(livekit.DisconnectReason_STATE_MISMATCH)
		return nil
	}
	return p
}

// continueSession adds a participant who has migrated from another node, but does not announce the participant yet.
func (ss *Sessions) continueSession(p *Participant, c signal.Conn) bool {
	prior, tracks := ss.priorSession(p.join)
	if prior == nil || ss.room.local[p.identity] != nil || ss.env.TokenRevoked(p.claims) {
		return false
	}
	p.info.Sid, p.info.JoinedAt, p.info.JoinedAtMs = prior.Info.Sid, prior.Info.JoinedAt, prior.Info.JoinedAtMs
	p.inherit()
	p.publisher.Permission = prior.Permission
	p.version = prior.Version
	p.nextVersion()
	p.version += takeoverVersionGap
	p.nextVersion()
	p.raiseFence()
	p.present, p.takeover = true, &takeoverState{prior: prior, tracks: tracks, deadline: ss.env.Now().Add(takeoverTimeout)}
	if s := p.claims.Session; s != nil && s.Sid == p.info.Sid {
		p.takeover.codecs = s.Codecs
		p.subscriber.RestoreVideoLimits(s.VideoLimits)
		if p.quirks.Has(quirks.SyncAfterConnect) {
			p.token.layout = s.Layout
		}
	}
	p.Do(func() { p.holdsOffers = true })
	ss.room.enter(p, c)
	p.restoreDataTracks()
	p.resendState()
	if p.join.SyncState != nil {
		p.rebuild(p.join.SyncState)
	}
	ss.log.Info("taking over participant from another node", "identity", p.identity, "sid", p.info.Sid, "reason", p.join.ReconnectReason)
	return true
}

// restoreDataTracks restores what a sync_state lacks: the client's data track subscriptions, which no SDK repeats, and
// the proof that it owns the sids of its data tracks.
func (p *Participant) restoreDataTracks() {
	a, choices := p.takeover, map[string]int64(nil)
	if s := p.claims.Session; s != nil && s.Sid == p.info.Sid {
		a.dataTracks, choices = slices.Clone(s.DataTracks), s.DataChoices
	}
	for _, t := range a.prior.Info.DataTracks {
		a.dataTracks = append(a.dataTracks, t.Sid)
	}
	slices.Sort(a.dataTracks)
	a.dataTracks = slices.Compact(a.dataTracks)
	// The application's own token has no choices. A program can afford tracks that it does not read, but a
	// browser on a slow line cannot.
	if choices == nil && quirks.UsesRustCore(p.join.Client) {
		choices = map[string]int64{data.AllTracks: 0}
	}
	p.data.RestoreChoices(choices)
}

func (p *Participant) rebuild(s *livekit.SyncState) {
	if p.takeover.synced {
		return
	}
	p.takeover.synced = true
	if p.takeover.offered {
		p.takeover.deadline = p.room.env.Now().Add(takeoverTimeout)
	}
	mutes := p.acknowledgedMutes()
	for _, t := range s.GetPublishTracks() {
		known, own := p.takeover.tracks[t.GetTrack().GetSid()]
		muted, acknowledged := mutes[t.GetTrack().GetSid()]
		if !acknowledged {
			muted = t.GetTrack().GetMuted()
		}
		if !own || !p.publisher.Continue(t, known, p.takeover.codecs, muted) {
			p.room.log.Info("client migrated with a track that it does not own", "identity", p.identity, "track", t.GetTrack().GetSid())
			p.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
			return
		}
	}
	p.restore(s)
	p.subscriber.Open()
	// A track that misses the first exchange loses its m-line. livekit-client would play it again only 2 s later, when it
	// considers itself reconnected.
	p.resumePeers(s)
	p.finishTakeover()
}

// offerBeforeSync reconnects the subscriber transport of a client with quirks.SyncAfterConnect once syncTimeout has
// expired. This is the second choice, because the client sees its subscribed tracks end and start again.
func (p *Participant) offerBeforeSync() {
	a, layout, now := p.takeover, p.token.layout, p.room.env.Now()
	if a.synced || a.offered || layout == "" || now.Sub(p.session.Began) < syncTimeout {
		return
	}
	a.offered, a.deadline = true, now.Add(transportTimeout)
	p.Do(func() {
		err := p.sub.ResumeLayout(layout)
		if err == nil {
			err = p.sub.Negotiate()
		}
		if err != nil {
			p.negotiationFailed(fmt.Errorf("resume from the token's layout: %w", err))
		}
	})
}

// finishTakeover completes a takeover once the client's tracks have arrived or takeoverTimeout has expired.
func (p *Participant) finishTakeover() {
	a := p.takeover
	if a == nil {
		return
	}
	p.offerBeforeSync()
	deadline := a.deadline
	if a.synced && p.pub.State() != rtc.Connected {
		deadline = deadline.Add(stalledOfferTimeout)
	}
	late := !p.room.env.Now().Before(deadline)
	switch {
	case !late && (!a.synced || p.publisher.Awaits()):
		return
	case !a.synced:
		p.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
		return
	}
	p.takeover = nil
	p.forwards.restore(a.prior.Forwards)
	p.renewShared()
	p.room.announce(p)
	for track := range a.tracks {
		if fromToken := a.prior.JoinedNs == 0; fromToken && !slices.Contains(p.publisher.Sids(), track) {
			p.room.activity.Dropped(p.info.Sid, sid.DescribeTrack(track))
		}
	}
	p.sendSpeakers()
	p.room.log.Info("participant takeover complete", "identity", p.identity, "sid", p.info.Sid, "tracks", len(p.publisher.Published()))
}

// resumePeers sets up the peer connections of a client that is migrating from another node.
func (p *Participant) resumePeers(s *livekit.SyncState) {
	up := rtc.Former{Channels: channelsOf(s, livekit.SignalTarget_PUBLISHER, p.quirks)}
	down := rtc.Former{
		Ours: s.GetOffer().GetSdp(), Theirs: s.GetAnswer().GetSdp(),
		Channels: channelsOf(s, livekit.SignalTarget_SUBSCRIBER, p.quirks),
	}
	if p.single() {
		up.Ours = s.GetAnswer().GetSdp()
	}
	offered := p.takeover.offered
	p.Do(func() {
		err := p.pub.Resume(up)
		if err == nil && !p.single() && !offered {
			if err = p.sub.Resume(down); err == nil {
				err = p.sub.Negotiate()
			}
		}
		if err != nil {
			p.negotiationFailed(fmt.Errorf("resume on this node: %w", err))
			return
		}
		held := p.heldOffer
		p.holdsOffers, p.heldOffer = false, nil
		if held != nil {
			held()
		}
	})
}

// maxChannelID is the highest stream ID of an SCTP association (RFC 8831, 6.6).
const maxChannelID = 65534

// channelsOf returns the stream IDs of the data channels on one of a client's peer connections.
func channelsOf(s *livekit.SyncState, target livekit.SignalTarget, q quirks.Quirk) map[rtc.Channel]uint16 {
	out := make(map[rtc.Channel]uint16)
	for _, c := range s.GetDataChannels() {
		for _, ch := range []rtc.Channel{rtc.Reliable, rtc.Lossy, rtc.DataTrack} {
			if c.Target == target && c.Label == ch.String() && c.Id <= maxChannelID {
				out[ch] = uint16(c.Id)
			}
		}
	}
	lossy, hasLossy := out[rtc.Lossy]
	_, listed := out[rtc.DataTrack]
	switch {
	case listed || !hasLossy || !q.Has(quirks.OmitsDataTrackChannel):
	case lossy == negotiatedChannels[rtc.Lossy]:
		out[rtc.DataTrack] = negotiatedChannels[rtc.DataTrack]
	case lossy <= maxChannelID-2:
		// In-band, the client and the node both open the data track channel right after the lossy one, and each side
		// uses every second ID (RFC 8832 section 6).
		out[rtc.DataTrack] = lossy + 2
	}
	return out
}
