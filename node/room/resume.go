package room

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/quirks"
	"maille/node/room/session"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// resume continues a participant on a new socket, or tells the client to join again.
func (s *Session) resume(ctx context.Context, c signal.Conn) error {
	var p *Participant
	if s.room.call(func() { p = s.room.resume(s.join, c) }); p == nil {
		p = s.takeOver(c)
	}
	if p == nil {
		refuse(c, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
		return nil
	}
	return s.read(ctx, p, c)
}

// resume gives a participant its new socket, and the messages that it missed; nil if it is not here.
func (r *Room) resume(j *signal.Join, c signal.Conn) *Participant {
	p := r.local[j.Identity]
	if p == nil || p.session.State == session.Moved || p.single() != j.SinglePC || j.ParticipantSid != "" && j.ParticipantSid != p.info.Sid {
		return nil
	}
	r.log.Info("participant resumed", "identity", p.identity, "sid", p.info.Sid, "reason", j.ReconnectReason)
	if p.conn != nil {
		p.conn.Close(signal.CloseSessionEnded, "resumed on another socket")
	}
	p.pub.SignallingLost()
	p.conn, p.join = c, j
	p.session.Resumed(r.env.Now())
	if p.interrupted(beforeMessages) {
		return p
	}
	r.guard(p, func() {
		p.resendState()
		if j.SyncState != nil {
			p.synced(j.SyncState)
		}
		p.restart()
	})
	p.interrupted(afterMessages)
	return p
}

// restart restarts ICE with an offer; on a single connection the client offers. After too many restarts a
// client that receives nothing has to join again.
func (p *Participant) restart() {
	if p.single() {
		p.negotiate()
		return
	}
	p.Do(func() {
		if err := p.sub.Restart(); err != nil {
			p.room.log.Debug("restart offer", "identity", p.identity, "err", err)
			p.room.post(func() {
				if !p.session.Connected {
					p.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
				}
			})
		}
	})
}

// resendState tells a resumed client the whole state, in the order that SDKs need.
func (p *Participant) resendState() {
	p.Tell(&livekit.ReconnectResponse{
		IceServers: p.iceServers(), ClientConfiguration: p.configuration(), ServerInfo: p.room.serverInfo(), LastMessageSeq: p.data.LastSequence(),
	})
	p.publisher.ResumedMutes()
	p.tellRoster()
	p.Tell(&livekit.RoomUpdate{Room: p.room.info()})
	p.refreshToken()
	p.tellMedia()
	p.publisher.Resumed()
	p.data.Resumed()
}

// tellRoster tells a client who left recently and who is there, whatever it was told before.
func (p *Participant) tellRoster() {
	p.told.Resumed()
	p.quietUntil = time.Time{}
	gone, here := p.room.people.Everything(p.member().Info)
	p.tellUpdates(gone)
	p.tellUpdates(here)
}

func (p *Participant) tellMedia() {
	p.subscriber.Resumed()
	p.tellSpeakers()
}

// endQuiet tells a client what it was not told because of quirks.QuietAfterRejoin.
func (p *Participant) endQuiet() {
	if p.conn != nil && !p.quietUntil.IsZero() && !p.room.env.Now().Before(p.quietUntil) {
		p.tellRoster()
		p.tellMedia()
	}
}

// synced takes a resumed client's state. With a track that is unknown here it has to join again.
func (p *Participant) synced(s *livekit.SyncState) {
	if p.arriving != nil {
		p.rebuild(s)
		return
	}
	for _, t := range s.GetPublishTracks() {
		if sid := t.GetTrack().GetSid(); !slices.Contains(p.publisher.Sids(), sid) {
			p.room.log.Info("resumed with a track unknown here", "identity", p.identity, "track", sid)
			p.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
			return
		}
	}
	p.restore(s)
	p.subscriber.Update()
}

func (p *Participant) restore(s *livekit.SyncState) {
	p.subscriber.Choose(s.GetSubscription())
	p.subscriber.Set(&livekit.UpdateTrackSettings{TrackSids: s.GetTrackSidsDisabled(), Disabled: true})
	p.data.Replay(s.GetDatachannelReceiveStates())
	p.data.Republish(s.GetPublishDataTracks())
	p.data.Choose(s.GetDataSubscription())
}

func (p *Participant) askToResume(reason livekit.DisconnectReason) {
	p.Tell(leaveRequest(reason, livekit.LeaveRequest_RESUME))
	if p.conn != nil {
		p.closeSocket(signal.CloseInterrupted, reason.String())
		p.pub.SignallingLost()
	}
	p.session.Lost(p.room.env.Now())
}

// keepForReturn keeps what the participants of a node without a link need on the next one, which may never have served
// the room. A node that is killed cannot do that itself.
func (r *Room) keepForReturn(node string) {
	if r.env.Linked(node) {
		return
	}
	for _, m := range r.roster.Members() {
		if m.Node == node {
			r.env.Left(m.Info)
		}
	}
}

// socketLost keeps the participant, which can resume.
func (p *Participant) socketLost(c signal.Conn) {
	if p.conn == c {
		p.conn = nil
		p.room.env.Left(p.info)
		p.pub.SignallingLost()
		p.session.Lost(p.room.env.Now())
	}
}

// A client can resume on another node, because its own died or sent it away. The new node takes
// over the participant as the roster describes it or, without that, the client's token. The client
// keeps its peer connections and gets a new DTLS fingerprint. Its tracks keep their sids, and the
// others only notice a short pause.
//
// The new node reports the participant when it has the client's tracks. Until then the others keep
// the report of the old node, which then removes the participant.

// arriveWithin is how long to wait for the client's tracks (LiveKit's migration wait).
const arriveWithin = 3 * time.Second

type arrival struct {
	// tracks are the participant's own, by sid; nil where only the token names them.
	tracks map[string]*livekit.TrackInfo
	codecs []byte // from the token, see auth.Session
	until  time.Time
	synced bool // the client sent its sync_state
}

// priorSession returns the participant of the session to resume, and its tracks as in arrival; nil if this
// node does not know it, or ended it. JoinedNs is 0 if only the token describes it.
func (r *Room) priorSession(j *signal.Join) (*roompb.Member, map[string]*livekit.TrackInfo) {
	s := j.Claims.Session
	if s != nil && (s.Room != r.Sid() || s.Sid == "" || j.ParticipantSid != "" && s.Sid != j.ParticipantSid) {
		s = nil
	}
	was := new(roompb.Member)
	if m := r.roster.Get(j.Identity); m != nil {
		if m.Node == r.env.Self() || j.ParticipantSid == "" || m.Info.Sid != j.ParticipantSid {
			return nil, nil
		}
		was = proto.CloneOf(m.Member)
	} else {
		// A node that ended a session closed its connections, and the client cannot keep them.
		left := r.people.Left(j.Identity)
		if s == nil || left != nil && left.Sid == s.Sid && livekit.NodeOf(left) == r.env.Self() {
			return nil, nil
		}
		was.Info = &livekit.ParticipantInfo{Sid: s.Sid, JoinedAt: s.Joined / 1000, JoinedAtMs: s.Joined}
	}
	tracks := make(map[string]*livekit.TrackInfo)
	if s != nil && s.Sid == was.Info.Sid {
		was.Version = max(was.Version, uint64(s.Version))
		for _, sid := range s.Tracks {
			tracks[sid] = nil
		}
	}
	for _, t := range was.Info.Tracks {
		tracks[t.Sid] = t
	}
	return was, tracks
}

// takeOver continues a participant of another node; nil if that is impossible.
func (s *Session) takeOver(c signal.Conn) *Participant {
	r, known := s.room, false
	_ = r.call(func() {
		was, _ := r.priorSession(s.join)
		known = was != nil
	})
	if !known || quirks.Of(s.join.Client, s.join.SinglePC).Has(quirks.FixedCertificate) {
		return nil
	}
	p, err := r.connect(s.join, true)
	if err != nil {
		r.log.Warn("take over", "identity", s.join.Identity, "err", err)
		return nil
	}
	taken := false
	if r.call(func() { r.guard(p, func() { taken = r.continueSession(p, c) }) }) != nil || !taken {
		p.work.Close(true, p.closePeers)
		return nil
	}
	return p
}

// continueSession adds a participant of another node to this one, without reporting it yet.
func (r *Room) continueSession(p *Participant, c signal.Conn) bool {
	was, tracks := r.priorSession(p.join)
	if was == nil || r.local[p.identity] != nil {
		return false
	}
	p.info.Sid, p.info.JoinedAt, p.info.JoinedAtMs = was.Info.Sid, was.Info.JoinedAt, was.Info.JoinedAtMs
	if was.JoinedNs != 0 {
		p.info.Name, p.info.Metadata = was.Info.Name, was.Info.Metadata
		maps.Copy(p.info.Attributes, was.Info.Attributes)
		r.setNodeAttribute(p.info.Attributes)
		p.publisher.Permission = was.Permission
		p.info.Permission = proto.Clone(was.Info.Permission).(*livekit.ParticipantPermission)
		p.claims.Video.SetPermission(p.info.Permission)
	}
	p.version = was.Version
	p.nextVersion()
	p.joinedNS = max(p.joinedNS, was.JoinedNs+1)
	p.present, p.arriving = true, &arrival{tracks: tracks, until: r.env.Now().Add(arriveWithin)}
	if s := p.claims.Session; s != nil && s.Sid == p.info.Sid {
		p.arriving.codecs = s.Codecs
	}
	r.enter(p, c)
	p.resendState()
	if p.join.SyncState != nil {
		p.rebuild(p.join.SyncState)
	}
	r.log.Info("participant taken over", "identity", p.identity, "sid", p.info.Sid, "reason", p.join.ReconnectReason)
	return true
}

func (p *Participant) rebuild(s *livekit.SyncState) {
	if p.arriving.synced {
		return
	}
	p.arriving.synced = true
	for _, t := range s.GetPublishTracks() {
		if known, own := p.arriving.tracks[t.GetTrack().GetSid()]; !own || !p.publisher.Continue(t, known, p.arriving.codecs) {
			p.room.log.Info("resumed here with a track that is not its own", "identity", p.identity, "track", t.GetTrack().GetSid())
			p.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
			return
		}
	}
	p.resumePeers(s)
	p.restore(s)
	p.subscriber.Open()
	p.arrive()
}

// arrive ends a takeover when the tracks are here or it is late.
func (p *Participant) arrive() {
	a := p.arriving
	if a == nil {
		return
	}
	late := !p.room.env.Now().Before(a.until)
	switch {
	case !late && (!a.synced || p.publisher.Awaits()):
		return
	case !a.synced:
		p.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
		return
	}
	p.arriving = nil
	if was := cmp.Or(p.room.roster.BySid(p.info.Sid), p.room.activity.Lost(p.info.Sid)); was != nil {
		p.forwardAgain(was.Forwards)
	}
	p.room.announce(p)
	p.tellSpeakers()
	p.room.log.Info("participant arrived", "identity", p.identity, "sid", p.info.Sid, "tracks", len(p.publisher.Published()))
}

// resumePeers prepares the connections of a client from another node.
func (p *Participant) resumePeers(s *livekit.SyncState) {
	up := rtc.Former{Channels: channelsOf(s, livekit.SignalTarget_PUBLISHER)}
	down := rtc.Former{
		Ours: s.GetOffer().GetSdp(), Theirs: s.GetAnswer().GetSdp(),
		Channels: channelsOf(s, livekit.SignalTarget_SUBSCRIBER),
	}
	if p.single() {
		up.Ours = s.GetAnswer().GetSdp()
	}
	p.Do(func() {
		err := p.pub.Resume(up)
		if err == nil && !p.single() {
			if err = p.sub.Resume(down); err == nil {
				err = p.sub.Negotiate()
			}
		}
		if err != nil {
			p.negotiationFailed(fmt.Errorf("resume here: %w", err))
		}
	})
}

// maxChannelID is the last stream of an SCTP association (RFC 8831, 6.6).
const maxChannelID = 65534

func channelsOf(s *livekit.SyncState, target livekit.SignalTarget) map[rtc.Channel]uint16 {
	out := make(map[rtc.Channel]uint16)
	for _, c := range s.GetDataChannels() {
		for _, ch := range []rtc.Channel{rtc.Reliable, rtc.Lossy, rtc.DataTrack} {
			if c.Target == target && c.Label == ch.String() && c.Id <= maxChannelID {
				out[ch] = uint16(c.Id)
			}
		}
	}
	return out
}

func (r *Room) migrate(p *Participant) {
	if p.quirks.Has(quirks.FixedCertificate) {
		r.remove(p, livekit.DisconnectReason_MIGRATION, livekit.LeaveRequest_RECONNECT)
		return
	}
	p.session.State = session.Moving
	p.askToResume(livekit.DisconnectReason_MIGRATION)
}
