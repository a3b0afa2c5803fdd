package room

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/guard"
	"maille/node/room/data"
	"maille/node/room/media"
	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/room/session"
	"maille/node/room/sid"
	"maille/node/room/view"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	"maille/proto/oneof"
	roompb "maille/proto/room"
	"maille/relay/leaky"
)

// nodeAttribute has the node of a participant, if the configuration asks for it. See livekit.NodeOf for the usual way.
const nodeAttribute = "maille.node"

func (r *Room) setNodeAttribute(attributes map[string]string) {
	delete(attributes, nodeAttribute) // of another node
	if r.env.NodeAttribute() {
		attributes[nodeAttribute] = r.env.Self()
	}
}

// localMember is what this node reports of a client, or of a participant of another room.
type localMember struct {
	room      *Room
	info      *livekit.ParticipantInfo // without its tracks
	version   uint64                   // of the last report to the others
	joinedNS  int64                    // decides who has the identity, see roster.Member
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

// Participant is a client of this node. It belongs to the loop, except the connections, which never
// change.
type Participant struct {
	localMember
	identity string
	join     *signal.Join
	claims   *auth.Claims
	quirks   quirks.Quirk

	pub, sub *rtc.Peer   // the same for a client with a single connection
	work     *rtc.Calls  // slow calls of its connections, for which the room's loop does not wait
	conn     signal.Conn // nil while the client has no socket

	session  session.Session
	arriving *arrival               // while it is taken over from another node
	asked    int64                  // the last round of MoveSome that asked it
	forwards map[string]*forwarding // to other rooms, by their names; nil while one is not open yet
	// present is true once the others may know of the client, see appear.
	present bool
	// newcomer is true for a client whose identity was not in the room; appeared is when the others heard of it.
	newcomer bool
	appeared time.Time

	subscriber *media.Subscriber
	data       *data.Client
	told       view.Client

	described   *rate.Limiter // bytes of SDP
	reported    leaky.Bucket  // bytes of what the others are told
	changed     bool          // a change waits for that limit
	tokenTracks []string      // tracks that its newest token names
	tokenCodecs []byte        // and their codecs
	// protocol is UDP unless the client asked to test another one.
	protocol  livekit.CandidateProtocol
	loudUntil time.Time // end of a simulated speaker update
	// quietUntil is when a client with quirks.QuietAfterRejoin hears of changes; zero for at once.
	quietUntil time.Time
	interrupt  interruption
}

func newParticipant(r *Room, j *signal.Join) *Participant {
	now := r.env.Now()
	p := &Participant{
		localMember: localMember{room: r, joinedNS: now.UnixNano()}, identity: j.Identity, join: j, claims: j.Claims.Clone(), quirks: quirks.Of(j.Client, j.SinglePC),
		session: session.Session{Began: now},
		work:    rtc.NewCalls(), described: rate.NewLimiter(describeRate, describeBurst),
	}
	attributes := map[string]string{}
	maps.Copy(attributes, j.Claims.Attributes)
	r.setNodeAttribute(attributes)
	p.info = &livekit.ParticipantInfo{
		Sid: sid.New(sid.Participant), Identity: j.Identity, Name: j.Name,
		State: livekit.ParticipantInfo_JOINING, Metadata: j.Claims.Metadata, Attributes: attributes,
		JoinedAt: now.Unix(), JoinedAtMs: now.UnixMilli(), Region: r.env.Region(),
		Kind: j.Claims.ParticipantKind(), KindDetails: j.Claims.ParticipantKindDetails(), Permission: j.Claims.Video.Permission(),
		ClientProtocol: j.Client.GetClientProtocol(), Capabilities: j.Client.GetCapabilities(),
	}
	livekit.SetNode(p.info, r.env.Self())
	return p
}

func (p *Participant) over() bool   { return p.session.State == session.Over }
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
		p.room.log.Debug("signal write", "identity", p.identity, "err", err)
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

// A change of a participant goes to everyone in the room, with all of its description. So the
// changes of one client are limited in bytes. Clients change a few times a minute. When one exceeds
// the limit, the others get its newest description a little later.
const (
	changeRate  = 32 << 10 // per second
	changeBurst = 256 << 10
	// changeLeast is what a small change counts: each one makes the loop check all subscriptions.
	changeLeast = 2 << 10
)

func (p *Participant) Changed() {
	if p.over() {
		return
	}
	m := p.member()
	now, size := p.room.env.Now().UnixNano(), float64(max(proto.Size(m.Info)+proto.Size(m.Permission), changeLeast))
	if p.reported.Level(now, changeRate) == 0 {
		p.reported.Add(size, now, changeRate) // the first after a pause passes, whatever its size
	} else if !p.reported.Take(size, now, changeRate, changeBurst) {
		p.changed = true
		p.room.env.Refuse(guard.Update)
		return
	}
	p.changed = false
	p.room.announce(p)
}

// appear tells the others of a client with its first request: it could be a page that was closed as it
// loaded.
func (p *Participant) appear() {
	if !p.present && !p.over() {
		p.present = true
		p.room.announce(p)
	}
}

// announce reports a change to the other nodes, the clients and the parts of the room. A client that only
// listens may send no request; it is reported when it is active.
func (r *Room) announce(p *Participant) {
	if p.present = p.present || p.session.Active; !p.present {
		return
	}
	if p.arriving != nil {
		p.arrive() // announces it when its tracks are here
		return
	}
	if !r.keepsPlace(p) {
		return
	}
	p.nextVersion()
	now := p.member()
	p.tellForwards(now)
	r.reportMember(now)
}

func (p *Participant) member() *roster.Member {
	m := p.localMember.member()
	m.Forwards, m.Info.DataTracks = slices.Sorted(maps.Keys(p.forwards)), p.data.Tracks()
	return m
}

// reportMember tells the roster and the other nodes of a participant of this one, reportGone that it left.
func (r *Room) reportMember(m *roster.Member) {
	r.apply(r.exchange.Report(&roompb.Roster{Members: []*roompb.Member{m.Member}}))
}

func (r *Room) reportGone(identity string, why livekit.DisconnectReason) {
	r.apply(r.exchange.Report(&roompb.Roster{Gone: []string{identity}, GoneReasons: []int32{int32(why)}}))
}

// Current returns the claims for a new token: those of the join, with all later changes.
func (p *Participant) Current() *auth.Claims {
	c := p.claims.Clone()
	c.Name, c.Metadata = p.info.Name, p.info.Metadata
	c.Attributes = maps.Clone(p.info.Attributes)
	delete(c.Attributes, nodeAttribute)
	c.Session = &auth.Session{Room: p.room.Sid(), Sid: p.info.Sid, Version: p.info.Version, Joined: p.info.JoinedAtMs}
	c.Session.Tracks, c.Session.Codecs = p.sessionTracks()
	return c
}

// sessionTracks returns Tracks and Codecs of auth.Session. A client that is being taken over keeps those
// that it came with until it has sent its own state, so that it can still resume on a third node.
func (p *Participant) sessionTracks() (sids []string, codecs []byte) {
	if a := p.arriving; a != nil && !a.synced {
		return slices.Sorted(maps.Keys(a.tracks)), a.codecs
	}
	return p.publisher.Sids(), p.publisher.SessionCodecs()
}

// tokenOutdated reports whether the client's tracks have changed since its newest token.
func (p *Participant) tokenOutdated() bool {
	sids, codecs := p.sessionTracks()
	return !slices.Equal(sids, p.tokenTracks) || !bytes.Equal(codecs, p.tokenCodecs)
}

func (p *Participant) refreshToken() {
	c := p.Current()
	p.tokenTracks, p.tokenCodecs = c.Session.Tracks, c.Session.Codecs
	p.write(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: p.room.env.Token(c)}})
}
