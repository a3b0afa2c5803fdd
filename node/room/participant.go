package room

import (
	"maps"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/limits/rejection"
	"maille/node/room/changelog"
	"maille/node/room/clientview"
	"maille/node/room/data"
	"maille/node/room/liveness"
	"maille/node/room/media"
	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/room/sid"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	"maille/proto/oneof"
	roompb "maille/proto/room"
	"maille/relay/fault"
	"maille/relay/leaky"
)

func (r *Room) setNodeAttribute(attributes map[string]string) {
	delete(attributes, livekit.NodeAttribute) // another node may have set the attribute
	if r.env.NodeAttribute() {
		attributes[livekit.NodeAttribute] = r.env.Self()
	}
}

// localMember is a roster entry that this node reports, for either a client or a forwarded participant.
type localMember struct {
	room      *Room
	info      *livekit.ParticipantInfo // does not include the tracks
	version   uint64                   // version last reported to other nodes
	joinedNS  int64                    // the fencing number; see roompb.Member
	publisher *media.Publisher
}

func (l *localMember) Info() *livekit.ParticipantInfo { return l.info }

func (l *localMember) nextVersion() {
	l.version = roster.NextVersion(l.version, time.UnixMilli(l.info.JoinedAtMs), l.room.env.Now())
	l.info.Version = uint32(min(l.version, math.MaxUint32))
}

func (l *localMember) member() *roster.Member {
	m := &roster.Member{Node: l.room.env.Self(), Member: &roompb.Member{
		Info: proto.CloneOf(l.info), Version: l.version, JoinedNs: l.joinedNS, Hidden: l.info.Permission.GetHidden(),
	}}
	l.publisher.Describe(m)
	return m
}

// Participant is a client connected to this node. It is owned by the room's loop, except for the peer connection
// fields, which never change.
type Participant struct {
	localMember
	identity string
	join     *signal.Join
	claims   *auth.Claims
	quirks   quirks.Quirk
	unit     *fault.Unit

	pub, sub *rtc.Peer   // identical in single peer connection mode
	work     *rtc.Calls  // runs slow peer connection calls off the room's loop
	conn     signal.Conn // nil while the client has no socket

	// During a takeover, the client's latest offer is held until its sync_state names the tracks and their codecs. Only
	// the calls on work use these fields.
	holdsOffers bool
	heldOffer   func()
	lastOfferID uint32

	history   *roompb.History
	moveToken string // set when MoveParticipant ends the session
	peerToken bool   // moveToken is from another owner, so it lacks this node's changes
	session   liveness.Session
	attempt   liveness.Attempt
	silence   liveness.Silence
	takeover  *takeoverState // non-nil during a takeover from another node
	moveRound int64          // the last MoveSome round in which the client was asked to migrate
	// moveDeferred is true while a migration waits for the client to finish the resume that started at resumedAt.
	moveDeferred bool
	resumedAt    time.Time
	// dataRequestsUnsure is true from a resume until recoverDataRequests has run.
	dataRequestsUnsure bool
	// present is true once the client may be announced to other participants; see markPresent.
	present bool
	// reported is true once this node has added the session to the roster.
	reported bool
	// newcomer is true if the client's identity was not already in the room. announcedAt is when a newcomer was first
	// announced.
	newcomer    bool
	announcedAt time.Time

	subscriber *media.Subscriber
	data       *data.Client
	clientView clientview.Client

	sdpLimiter    leaky.Limiter // limits SDP bytes
	updateLimiter leaky.Bucket  // limits bytes of participant updates
	updatePending bool          // an update is delayed by updateLimiter

	// These parts have their own state, and refer back to the Participant.
	forwards    forwards
	observation observation
	token       sessionToken
	simulation  simulation
	list        participantList
}

func newParticipant(r *Room, j *signal.Join) *Participant {
	now := r.env.Now()
	p := &Participant{
		localMember: localMember{room: r, joinedNS: now.UnixNano()}, identity: j.Identity, join: j, claims: j.Claims.Clone(), quirks: quirks.Of(j.Client, j.SinglePC),
		session: liveness.Session{Began: now},
		work:    rtc.NewCalls(), sdpLimiter: leaky.Limiter{Rate: describeRate, Burst: describeBurst},
	}
	p.forwards.participant, p.token.participant, p.observation.participant = p, p, p
	p.simulation.participant, p.list.participant = p, p
	p.unit = r.env.Faults().Unit(fault.Session, r.faults.noteFault, "room", r.name, "identity", j.Identity)
	p.work.Unit = p.unit
	p.observation.join, p.observation.steps.Placed = j, time.Now()
	attributes := map[string]string{}
	maps.Copy(attributes, j.Claims.Attributes)
	r.setNodeAttribute(attributes)
	p.info = &livekit.ParticipantInfo{
		Sid: sid.New(sid.Participant), Identity: j.Identity, Name: j.Name,
		State: livekit.ParticipantInfo_JOINING, Metadata: j.Claims.Metadata, Attributes: attributes,
		JoinedAt: now.Unix(), JoinedAtMs: now.UnixMilli(), Region: r.env.Region(),
		Kind: j.Claims.ParticipantKind(), KindDetails: j.Claims.ParticipantKindDetails(), Permission: j.Claims.Permission(),
		ClientProtocol: j.Client.GetClientProtocol(), Capabilities: j.Client.GetCapabilities(),
	}
	livekit.SetNode(p.info, r.env.Self())
	if p.quirks.Has(quirks.ChatNotes) {
		livekit.AddChatNotes(p.info)
	}
	p.history = &roompb.History{Origin: p.info.Sid}
	if len(j.Claims.Muted) > 0 {
		changelog.Add(p.history, now, media.MutesOf(j.Claims.Muted)...)
	}
	return p
}

func (p *Participant) ended() bool  { return p.session.State == liveness.Over }
func (p *Participant) single() bool { return p.pub == p.sub }

// Info, Join, Quirks, Do, Tell, Answer and Changed implement media.Participant.
func (p *Participant) Join() *signal.Join   { return p.join }
func (p *Participant) Quirks() quirks.Quirk { return p.quirks }
func (p *Participant) Do(f func())          { p.work.Add(f) }
func (p *Participant) Tell(m proto.Message) { p.write(livekit.Respond(m)) }

func (p *Participant) write(m *livekit.SignalResponse) {
	if p.conn == nil {
		return
	}
	if err := p.conn.Write(m); err != nil {
		p.room.log.Debug("failed to write signalling message", "identity", p.identity, "err", err)
	}
}

func (p *Participant) Answer(request proto.Message, result livekit.RequestResponse_Reason, text string) {
	fine := result == livekit.RequestResponse_OK || result == livekit.RequestResponse_QUEUED
	if fine && p.quirks.Has(quirks.AnswersAreFailures) {
		return
	}
	a := &livekit.RequestResponse{Reason: result, Message: text}
	if r, ok := request.(interface{ GetRequestId() uint32 }); ok {
		a.RequestId = r.GetRequestId()
	}
	switch request.(type) {
	case nil, *livekit.StoreDataBlobRequest, *livekit.GetDataBlobRequest: // RequestResponse has no field for these
	default:
		oneof.Set(a, request)
	}
	p.Tell(a)
}

// Every participant update is broadcast to the whole room with the full participant info, so each client's updates are
// rate-limited by size. Normal clients update a few times a minute. When a client exceeds the limit, its latest state
// is broadcast after a short delay.
const (
	changeRate  = 32 << 10 // bytes per second
	changeBurst = 256 << 10
	// minChangeCost is the minimum charge for an update, because even a small one makes the loop check all
	// subscriptions.
	minChangeCost = 2 << 10
)

func (p *Participant) Changed() {
	if p.ended() {
		return
	}
	m := p.member()
	now, size := p.room.env.Now().UnixNano(), float64(max(proto.Size(m.Info)+proto.Size(m.Permission)+proto.Size(m.History), minChangeCost))
	if p.updateLimiter.Level(now, changeRate) == 0 {
		p.updateLimiter.Add(size, now, changeRate) // the first update after a pause is allowed regardless of size
	} else if !p.updateLimiter.Take(size, now, changeRate, changeBurst) {
		p.updatePending = true
		p.room.notifyTranscriber(p.identity) // a mute must not wait
		p.room.env.Refuse(rejection.Update)
		return
	}
	p.updatePending = false
	p.room.announce(p)
}

// markPresent announces a client when its first request arrives. Until then, the client might be a web page that was
// closed before it finished loading.
func (p *Participant) markPresent() {
	if !p.present && !p.ended() {
		p.present = true
		p.room.announce(p)
	}
}

// announce reports a participant change to the other nodes, to clients and to the room's components. A receive-only
// client may never send a request, so it is announced once it becomes active.
func (r *Room) announce(p *Participant) {
	p.token.unchecked = true
	if p.present = p.present || p.session.Active; !p.present || p.ended() {
		return
	}
	if p.takeover != nil {
		p.finishTakeover() // announces the participant once its tracks have arrived
		return
	}
	if !r.capacity.confirmJoin(p) {
		return
	}
	p.nextVersion()
	now := p.member()
	p.forwards.update(now)
	p.reported = true
	r.reportMember(now, p.replaced()...)
}

func (p *Participant) member() *roster.Member {
	m := p.localMember.member()
	m.Forwards, m.Info.DataTracks = slices.Sorted(maps.Keys(p.forwards.byRoom)), p.data.Tracks()
	m.History = proto.CloneOf(p.history)
	return m
}

// reportMember reports a local participant to the roster and the other nodes. reportGone reports that one has left.
func (r *Room) reportMember(m *roster.Member, replaced ...*roompb.Tombstone) {
	r.apply(r.exchange.Report(&roompb.Roster{Members: []*roompb.Member{m.Member}, Tombstones: replaced}))
}

func (r *Room) reportGone(identity string, why livekit.DisconnectReason, last ...*roompb.Tombstone) {
	own, current := r.roster.Claim(r.env.Self(), identity), r.roster.Get(identity)
	takenOver := own != nil && current != nil && current.Info.Sid == own.Info.Sid && (current.Node != own.Node || r.roster.Stale(own.Member))
	r.apply(r.exchange.Report(&roompb.Roster{Gone: []string{identity}, GoneReasons: []int32{int32(why)}, TakenOver: takenOver, Tombstones: last}))
}

// Current returns the claims for a new token: the claims from the join, with all later changes applied.
func (p *Participant) Current() *auth.Claims {
	c := p.claims.Clone()
	c.Name, c.Metadata = p.info.Name, p.info.Metadata
	c.Attributes = maps.Clone(p.info.Attributes)
	delete(c.Attributes, livekit.NodeAttribute)
	c.Session = &auth.Session{Room: p.room.Sid(), Sid: p.info.Sid, Version: p.info.Version, Joined: p.info.JoinedAtMs}
	c.Session.Tracks, c.Session.Codecs = p.token.sessionTracks()
	c.Session.MutedTracks = p.token.sessionMutes()
	c.Session.DataTracks, c.Session.DataChoices = p.token.sessionDataTracks(), p.data.Choices()
	c.Session.VideoLimits = p.subscriber.VideoLimits()
	c.Session.Fence, c.Session.Origin, c.Session.History = p.joinedNS, p.history.Origin, changelog.ForToken(p.history)
	c.Session.Layout, c.Session.Listed = p.token.layout, p.list.listing.Entries
	c.Session.Regions, c.Session.Agent = p.room.regions(), p.claims.Permission().Agent //nolint:staticcheck // deprecated, but clients read it
	c.Video, c.Moved, c.Muted = c.Video.WithinRoom(), false, nil
	return c
}

// regions returns the regions that the room is restricted to, or nil.
func (r *Room) regions() []string { return r.exchange.Record().GetSettings().GetAllowedRegions() }
