package room

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"maille/node/limits/rejection"
	"maille/node/quality/connevent"
	"maille/node/room/clientview"
	"maille/node/room/quirks"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// Clients send a ping every pingIntervalS seconds and reconnect if they get no response within pingTimeoutS. This
	// is how they detect an unresponsive node, so they should be reconnected within 6 s. The timeout tolerates three
	// consecutive losses of the packet that carries a ping.
	pingIntervalS = 2
	pingTimeoutS  = 4
	// quietAfterRejoin is how long updates are withheld after a full reconnect: the period described at
	// quirks.QuietAfterRejoin, plus a margin for web pages that are under load.
	quietAfterRejoin = 2500 * time.Millisecond
	// Protocol is the highest protocol version that the node announces. See package livekit for what it implies.
	Protocol = 19
	// negotiatedChannelsProtocol is the version from which a client with a single peer connection uses
	// negotiatedChannels.
	negotiatedChannelsProtocol = 18
)

var negotiatedChannels = map[rtc.Channel]uint16{
	rtc.Reliable:  uint16(livekit.NegotiatedDataChannelID_NDCI_RELIABLE),
	rtc.Lossy:     uint16(livekit.NegotiatedDataChannelID_NDCI_LOSSY),
	rtc.DataTrack: uint16(livekit.NegotiatedDataChannelID_NDCI_DATA_TRACK),
}

// Session is one client's signalling session, which either joins or resumes a participant.
type Session struct {
	room *Room
	join *signal.Join
}

func (r *Room) NewSession(j *signal.Join) *Session { return &Session{room: r, join: j} }

// Run runs the session until its socket closes. The participant stays in the room, because the client may resume.
func (s *Session) Run(ctx context.Context, c signal.Conn) error {
	r := s.room
	if s.join.Reconnect {
		return s.resume(ctx, c)
	}
	p, err := r.connect(s.join, false)
	if err != nil {
		action := livekit.LeaveRequest_DISCONNECT
		if errors.Is(err, rtc.ErrBusy) {
			action = livekit.LeaveRequest_RECONNECT
		}
		refuse(c, livekit.DisconnectReason_JOIN_FAILURE, action)
		return err
	}
	r.capacity.awaitInitialSync(ctx)
	admitted := false
	if err := r.call(func() { _ = r.faults.guard(p, func() { admitted = r.admit(p, c) }) }); err != nil || !admitted {
		action := livekit.LeaveRequest_DISCONNECT
		switch {
		case err != nil:
			action = livekit.LeaveRequest_RECONNECT // the room closed on this node, but another node may still serve it
		case p.unit.Failed():
			err = fault.ErrPanic
		default:
			err = ErrFull
		}
		refuse(c, livekit.DisconnectReason_JOIN_FAILURE, action)
		p.release(livekit.DisconnectReason_JOIN_FAILURE)
		return err
	}
	return s.read(ctx, p, c)
}

// read handles the client's requests until its socket closes.
func (s *Session) read(ctx context.Context, p *Participant, c signal.Conn) (err error) {
	if panicked := p.unit.Do(func() { err = p.read(ctx, c) }); panicked != nil {
		return panicked
	}
	return err
}

func (p *Participant) read(ctx context.Context, c signal.Conn) error {
	for first := true; ; first = false {
		req, err := c.Read(ctx)
		if err != nil {
			p.post(func() { p.socketLost(c) })
			return err
		}
		if first && req.GetLeave() == nil {
			p.post(p.markPresent)
		}
		if done := p.handle(ctx, c, req); done {
			return nil
		}
	}
}

// connect creates a participant and its peer connections, outside the loop. resumed is true if the session is being
// taken over from another node.
func (r *Room) connect(j *signal.Join, resumed bool) (*Participant, error) {
	p := newParticipant(r, j)
	o := rtc.Options{
		Name: p.identity, Resumed: resumed, Reached: p.observation.reached, IdleOpen: p.quirks.Has(quirks.NoInactiveSections),
		SmallBundle: p.quirks.Has(quirks.SmallBundle), FreshSections: p.quirks.Has(quirks.FreshSections),
		AwaitAnswer: p.quirks.Has(quirks.AnswerBeforeMedia), SilentPackets: p.quirks.Has(quirks.TrackByPacket), OneOffer: p.quirks.Has(quirks.OneOffer),
		Libwebrtc: quirks.UsesLibwebrtc(p.join.Client), OffersOnRequest: p.quirks.Has(quirks.OffersOnRequest),
		PadVideo: quirks.AcceptsPadding(p.join.Client), EagerHandshake: quirks.AcceptsEagerHandshake(p.join.Client),
		StrictUsername: p.quirks.Has(quirks.EarlyResend),
	}
	_ = r.call(func() {
		settings := r.exchange.Record().GetSettings()
		p.simulation.protocol, o.Playout, o.Codecs = r.switchedTo(p.identity), playout(settings),
			settings.GetEnabledCodecs()
		// With sync_streams, livekit-client identifies a track by its ID, which Chromium takes from the node's first offer
		// of an m-line and never updates. Firefox generates its own IDs.
		o.FreshSections = o.FreshSections || settings.GetSyncStreams() && !j.SinglePC && !o.SmallBundle && j.Client.GetSdk() == livekit.ClientInfo_JS
	})
	if p.quirks.Has(quirks.BrokenH264) {
		o.Codecs = withoutH264(o.Codecs)
	}
	o.TCPOnly = p.simulation.protocol == livekit.CandidateProtocol_TCP
	peer := func(role rtc.Role, target livekit.SignalTarget) (*rtc.Peer, error) {
		o.Role = role
		peer, err := r.env.Engine().NewPeer(&connection{p: p, target: target}, o)
		if err != nil {
			return nil, fmt.Errorf("room: %s connection: %w", role, err)
		}
		return peer, nil
	}
	up := rtc.Uplink
	if j.SinglePC {
		up = rtc.Duplex
	}
	var err error
	if p.pub, err = peer(up, livekit.SignalTarget_PUBLISHER); err != nil {
		return nil, err
	}
	// A resumed client reports its channels, which are in-band ones if it joined on a node with an older protocol.
	if j.SinglePC && !resumed && j.Client.GetProtocol() >= negotiatedChannelsProtocol {
		p.pub.AgreeChannels(negotiatedChannels)
	}
	if p.sub = p.pub; !j.SinglePC {
		if p.sub, err = peer(rtc.Downlink, livekit.SignalTarget_SUBSCRIBER); err != nil {
			p.pub.Close()
			return nil, err
		}
	}
	p.publisher = r.tracks.NewPublisher(p, p.pub)
	p.subscriber = r.tracks.NewSubscriber(p, p.sub, &p.clientView)
	p.data = r.data.NewClient(p, p.pub, p.sub)
	return p, nil
}

func playout(s *meshpb.RoomSettings) rtc.Playout {
	return rtc.Playout{
		Min: time.Duration(s.GetMinPlayoutDelayMs()) * time.Millisecond,
		Max: time.Duration(s.GetMaxPlayoutDelayMs()) * time.Millisecond,
	}
}

// admit adds a participant to the room. It returns false if the room has reached its participant or metadata limit, or
// if the participant's token has been revoked in the meantime.
func (r *Room) admit(p *Participant, c signal.Conn) bool {
	if r.env.TokenRevoked(p.claims) {
		r.env.Refuse(rejection.Token)
		return false
	}
	if t := r.Sessions.expulsion(p.join); t != nil {
		refuseExpelled(c, t)
		return false
	}
	p.inherit()
	p.raiseFence()
	p.list.orderAfterEarlierSessions()
	old, known := r.local[p.identity], r.roster.Get(p.identity)
	if old == nil && known == nil && r.capacity.full(p.info) ||
		!r.spaceFor(p.identity, p.info.Name, p.info.Metadata, p.info.Attributes) {
		return false
	}
	if old != nil {
		// Keep the identity in the roster, so that other participants only see its sid change.
		delete(r.local, p.identity)
		r.remove(old, livekit.DisconnectReason_DUPLICATE_IDENTITY, livekit.LeaveRequest_DISCONNECT)
	}
	if f := r.forwarded[p.identity]; f != nil {
		r.endForwarded(f, livekit.DisconnectReason_DUPLICATE_IDENTITY)
	}
	if known != nil {
		p.forwards.restore(known.Forwards)
	} else {
		p.forwards.restore(nil)
	}
	p.newcomer = old == nil && known == nil
	// Announce a replaced session immediately. Do the same for a WHIP encoder, which sends no requests after its
	// initial tracks.
	p.present = old != nil || known != nil || len(p.join.Tracks) > 0
	r.enter(p, c)
	p.sendJoinResponse()
	p.list.setListing(r.participantView.Listed())
	p.token.refresh()
	r.announce(p)
	if s := p.join.SyncState; s != nil {
		p.restore(s)
	}
	p.restoreSubscriptions()
	for _, req := range p.join.Tracks {
		p.publisher.Add(req)
	}
	p.subscriber.Open()
	p.data.Update()
	if p.claims.Session != nil && p.quirks.Has(quirks.QuietAfterRejoin) { // only tokens from a previous session have this claim
		p.list.quietUntil = r.env.Now().Add(quietAfterRejoin)
		p.subscriber.Hold()
	}
	p.negotiate()
	r.log.Info("participant joined", "identity", p.identity, "sid", p.info.Sid, "trace_id", p.join.TraceID)
	return true
}

// withoutH264 removes H.264 from a value of rtc.Options.Codecs, unless it is the only codec.
func withoutH264(enabled []string) []string {
	if len(enabled) == 0 {
		enabled = rtc.Codecs()
	}
	if others := slices.DeleteFunc(slices.Clone(enabled), func(mime string) bool { return mime == "video/H264" }); len(others) > 0 {
		return others
	}
	return enabled // an empty list would enable every codec
}

func (r *Room) enter(p *Participant, c signal.Conn) {
	p.applyPermissionLimit()
	p.conn, p.session.Socket = c, true
	p.info.State = livekit.ParticipantInfo_JOINED
	r.local[p.identity] = p
	if !isAgentOrEgress(p.info) {
		r.noteOccupied()
	}
	p.data.Open(p.takeover != nil)
	if r.transcribed() {
		p.data.Notify(r.transcriber.Notice)
	}
	p.observation.complete(&p.observation.steps.Admitted)
	p.observation.publish(connevent.Joined, "", nil)
}

// negotiate sends the first offer or, in single peer connection mode, answers the offer in the join request.
func (p *Participant) negotiate() {
	offer, c := p.join.Offer, p.conn
	p.Do(func() {
		if p.single() {
			if offer != nil {
				p.handleOffer(offer, c)
			}
			return
		}
		if err := p.sub.Negotiate(); err != nil {
			p.room.log.Warn("failed to create the initial offer", "identity", p.identity, "err", err)
		}
	})
}

// maxJoinRosterSize limits the participants in a JoinResponse, in bytes. Together with the client's own info and the
// room's metadata, they must fit in one gRPC message to the entry node.
const maxJoinRosterSize = 2 << 20

// sendJoinResponse sends the JoinResponse, followed by updates for the participants that do not fit in it.
func (p *Participant) sendJoinResponse() {
	r := p.room
	p.list.choose()
	listed, others := takeUpTo(r.participantView.List(p.list.viewer()), maxJoinRosterSize, r.updates.rosterEncoder.Size)
	join := r.joinResponse(p)
	if err := r.updates.rosterEncoder.WriteJoin(p.conn, join, listed); err != nil {
		r.log.Debug("failed to write the join response", "identity", p.identity, "err", err)
	}
	p.data.Greet()
	for len(others) > 0 {
		update := new(livekit.ParticipantUpdate)
		update.Participants, others = takeUpTo(others, clientview.MaxUpdateBytes, r.updates.rosterEncoder.Size)
		p.Tell(update)
	}
}

// takeUpTo splits list after as many participants as fit in size bytes, but at least one.
func takeUpTo(list []*livekit.ParticipantInfo, size int, sizeOf func(*livekit.ParticipantInfo) int) (head, rest []*livekit.ParticipantInfo) {
	for i, info := range list {
		if size -= sizeOf(info); size < 0 && i > 0 {
			return list[:i], list[i:]
		}
	}
	return list, nil
}

func (r *Room) joinResponse(p *Participant) *livekit.JoinResponse {
	info := p.serverInfo()
	return &livekit.JoinResponse{
		Room: r.info(), Participant: p.member().Info,
		ServerVersion: info.Version, ServerInfo: info, ServerRegion: info.Region,
		SubscriberPrimary: !p.single(), PingInterval: pingIntervalS, PingTimeout: pingTimeoutS,
		IceServers: p.simulation.iceServers(), ClientConfiguration: p.simulation.configuration(),
		EnabledPublishCodecs: p.publisher.Publishable(),
		SifTrailer:           r.trailer, FastPublish: p.info.Permission.CanPublish,
	}
}

// serverInfo announces protocol 19 only to a client with a single peer connection. With two, the publisher's first
// m-line can carry a track, and Chromium and Firefox lose the connection when the SDK stops that transceiver.
func (p *Participant) serverInfo() *livekit.ServerInfo {
	r, protocol := p.room, int32(Protocol)
	if !p.single() {
		protocol = negotiatedChannelsProtocol
	}
	return &livekit.ServerInfo{
		Edition: livekit.ServerInfo_Standard, Version: r.env.Version(), Protocol: protocol,
		Region: r.env.Region(), NodeId: "ND_" + r.env.Self(), AgentProtocol: 1, PageFeatures: p.pageFeatures(),
	}
}

// mayContinue reports whether a client that misses the end of its session may resume on a node that has missed it too.
// It is false only if the client or the server API has ended the session, because no takeover outlasts that.
func mayContinue(reason livekit.DisconnectReason) bool {
	switch reason {
	case livekit.DisconnectReason_CLIENT_INITIATED, livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.DisconnectReason_ROOM_DELETED:
		return false
	}
	return true
}

func refuse(c signal.Conn, reason livekit.DisconnectReason, action livekit.LeaveRequest_Action) {
	_ = c.Write(livekit.Respond(leaveRequest(reason, action)))
	c.Close(signal.CloseSessionEnded, reason.String())
}

func leaveRequest(reason livekit.DisconnectReason, action livekit.LeaveRequest_Action) *livekit.LeaveRequest {
	return &livekit.LeaveRequest{Reason: reason, Action: action, CanReconnect: action != livekit.LeaveRequest_DISCONNECT}
}
