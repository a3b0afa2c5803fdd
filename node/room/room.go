package room

import (
	"errors"
	"log/slog"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/auth"
	"maille/node/guard"
	"maille/node/room/data"
	"maille/node/room/events"
	"maille/node/room/exchange"
	"maille/node/room/media"
	"maille/node/room/quality"
	"maille/node/room/roster"
	"maille/node/room/session"
	"maille/node/room/view"
	"maille/node/rtc"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Env is what a room needs of its node.
type Env interface {
	media.Node
	Engine() *rtc.Engine
	// Token signs a new token for a participant (LiveKit's refresh_token).
	Token(c *auth.Claims) string
	// Left keeps what a participant needs to come back and its token lacks.
	Left(p *livekit.ParticipantInfo)
	RemoteUnmute() bool
	// NodeAttribute reports whether participants have the attribute maille.node.
	NodeAttribute() bool
	// Event takes an event of the room. It must not block.
	Event(e *livekit.WebhookEvent)
	// ICEServers are the STUN and TURN servers for the bearer of these claims.
	ICEServers(c *auth.Claims) []*livekit.ICEServer
	Version() string
	// Void revokes the tokens of these claims on all nodes; Voided reports whether they are revoked.
	Void(c *auth.Claims, before time.Time)
	Voided(c *auth.Claims) bool
	// Forward has the room named to opened for from.Forward. failed is called if that remains impossible.
	Forward(from *Room, identity, to string, failed func())
}

type Upstream = media.Upstream

var (
	// ErrClosed is returned for a room that has ended on this node.
	ErrClosed = status.Error(codes.Unavailable, "the room has ended on this node")
	// ErrFull is returned when max_participants is reached.
	ErrFull = errors.New("room: full")
)

const (
	// inboxSize functions may wait for the loop. Then the readers of clients and links wait too.
	inboxSize = 1024
	// tickInterval is how often audio levels are evaluated (LiveKit's value) and timeouts checked.
	tickInterval = 400 * time.Millisecond
	// slowInterval is how often clients get qualities (LiveKit's value), and nodes digests.
	slowInterval = media.QualityInterval
	// tokenInterval is how often clients get a new token to resume with. It is valid for ten minutes.
	tokenInterval = 5 * time.Minute
)

// Room is one meeting on this node. The fields below done belong to its loop.
type Room struct {
	env     Env
	log     *slog.Logger
	name    string
	trailer []byte // see media.Trailer

	mu      sync.Mutex    // guards pending
	pending pendingEvents // for the loop
	wake    chan struct{} // of capacity 1: there are pending events
	inbox   chan func()
	done    chan struct{} // closed when the loop has ended
	opened  time.Time
	decided atomic.Bool // it let a join in, or refused it

	roster    *roster.Roster
	exchange  *exchange.Exchange
	tracks    *media.Tracks
	data      *data.Hub
	people    *view.Participants
	activity  *events.Log
	speakers  *view.Speakers
	speaking  map[string]*livekit.SpeakerInfo // active speakers on all nodes, by participant sid
	spoke     bool                            // the last report to the other nodes had active speakers
	qualities *quality.Reports

	local      map[string]*Participant // by identity
	recorders  map[string]*Recorder    // by identity
	forwarded  map[string]*forwarded   // participants of other rooms, by identity
	told       *livekit.Room           // as clients know it
	switched   map[string]switched     // clients that are to use another protocol than UDP
	emptySince time.Time               // when the last participant here left, machines apart; zero while there are some
	visited    bool                    // a participant was on this node, machines apart
	closing    *session.End            // what clients are told; nil until Close
	ended      []*Participant          // by Close
	awaiting   []chan struct{}         // closed when the other nodes have told whom they have, see AwaitPeers
}

func New(env Env, record *meshpb.Room, log *slog.Logger) *Room {
	r := &Room{
		env: env, log: log.With("room", record.Name, "epoch", record.Epoch),
		name: record.Name, trailer: media.Trailer(record.Sid),
		wake: make(chan struct{}, 1), inbox: make(chan func(), inboxSize), done: make(chan struct{}), opened: env.Now(),
		roster: roster.New(), speakers: view.NewSpeakers(speakersStale), qualities: quality.NewReports(),
		local: make(map[string]*Participant), switched: make(map[string]switched), emptySince: env.Now(),
		speaking: make(map[string]*livekit.SpeakerInfo), recorders: make(map[string]*Recorder),
		forwarded: make(map[string]*forwarded),
	}
	r.exchange = exchange.New(env, peers{r}, r.roster, record, r.log)
	r.tracks = media.NewTracks(env, record, r.roster, r.exchange, r.post, r.log)
	r.data = data.NewHub(env, r.roster, r.exchange, session.ResumeWithin, r.introduce, r.log)
	r.people = view.NewParticipants(r.roster)
	r.activity = events.New(env.Self())
	r.told = r.info()
	r.place(record)
	go r.loop()
	return r
}

// Name, Sid and Epoch identify the instance. The last two change when it joins another one.
func (r *Room) Name() string  { return r.name }
func (r *Room) Sid() string   { return r.exchange.Instance().Sid }
func (r *Room) Epoch() uint64 { return r.exchange.Instance().Epoch }

func (r *Room) loop() {
	defer close(r.done)
	tick, slow, token := time.NewTicker(tickInterval), time.NewTicker(slowInterval), time.NewTicker(tokenInterval)
	defer tick.Stop()
	defer slow.Stop()
	defer token.Stop()
	for r.closing == nil {
		select {
		case f := <-r.inbox:
			r.handleEvents() // f may depend on earlier events
			f()
		case <-r.wake:
			r.handleEvents()
		case <-tick.C:
			r.tick()
		case <-slow.C:
			r.slowTick()
		case <-token.C:
			for _, p := range r.local {
				p.refreshToken()
			}
		}
		r.toldByPeers()
	}
	for range len(r.inbox) {
		(<-r.inbox)() // a participant may be waiting to be admitted: it is told to leave too
	}
	r.ended = slices.Collect(maps.Values(r.local))
	for _, p := range r.ended {
		r.remove(p, r.closing.Reason, r.closing.Action)
	}
	for _, f := range r.forwarded {
		r.endForwarded(f, r.closing.Reason)
	}
	r.endRecorders()
	r.exchange.Close()
	r.tracks.Close()
}

func (r *Room) tick() {
	r.measureLevels()
	r.exchange.Tick()
	r.data.Tick()
	r.tracks.Route()
	r.expire()
	r.people.Expire(r.env.Now())
	r.tellUpdates(r.people.Due(r.env.Now()))
	for _, p := range r.local {
		if p.changed {
			p.Changed()
		}
		p.checkForwards()
		p.endQuiet()
		p.subscriber.AdmitWaiting()
		if p.conn != nil {
			p.publisher.TellKnown()
			p.publisher.RestartProbe()
		}
		p.publisher.NoteStreams()
		if p.conn != nil && p.tokenOutdated() {
			p.refreshToken()
		}
	}
}

func (r *Room) slowTick() {
	r.exchange.Digests()
	r.report(r.activity.Due(r.env.Now(), r.exchange.First()))
	r.tellRoom(true)
	for _, p := range r.local {
		p.subscriber.Check()
		p.publisher.RepeatQualities()
	}
	r.rateConnections()
}

// post runs a function in the loop; false if the room has ended.
func (r *Room) post(f func()) bool {
	select {
	case r.inbox <- f:
		return true
	case <-r.done:
		return false
	}
}

// call runs a function in the loop and waits for it.
func (r *Room) call(f func()) error {
	ran := make(chan struct{})
	if !r.post(func() { f(); close(ran) }) {
		return ErrClosed
	}
	select {
	case <-ran:
		return nil
	case <-r.done:
		select {
		case <-ran:
			return nil
		default:
			return ErrClosed
		}
	}
}

// ask is call for a function that can fail.
func (r *Room) ask(f func() error) (err error) {
	if closed := r.call(func() { err = f() }); closed != nil {
		return closed
	}
	return err
}

// try reports whether f panicked. That must not end the room, which serves others too.
func (r *Room) try(f func(), attrs ...any) (panicked bool) {
	defer func() {
		if v := recover(); v != nil {
			panicked = true
			r.log.With(attrs...).Error("panic in the room", "panic", v, "stack", string(debug.Stack()))
		}
	}()
	f()
	return false
}

// guard runs a function for a client, and removes the client if it panics.
func (r *Room) guard(p *Participant, f func()) {
	if r.try(f, "identity", p.identity) {
		r.env.Refuse(guard.Fault)
		r.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
}

// Close ends the room on this node. It returns when everything has stopped.
func (r *Room) Close(reason livekit.DisconnectReason, action livekit.LeaveRequest_Action) {
	_ = r.call(func() { r.closing = &session.End{Reason: reason, Action: action} })
	<-r.done
	for _, p := range r.ended {
		p.work.Wait()
	}
}

// pendingEvents come from goroutines that serve all rooms and must not wait for the loop of one.
type pendingEvents struct {
	lost   []string     // nodes that died or left the cluster
	links  []string     // nodes to which a session started or ended
	record *meshpb.Room // nil if placement is unchanged
	detach bool         // see Detach
	// forwards is true if something changed about participants of other rooms that appear here.
	forwards bool
}

func (r *Room) notify(add func(*pendingEvents)) {
	r.mu.Lock()
	add(&r.pending)
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

func addOnce(nodes []string, node string) []string {
	if slices.Contains(nodes, node) {
		return nodes
	}
	return append(nodes, node)
}

// LinkChanged reports that a session to a node started or ended.
func (r *Room) LinkChanged(node string) {
	r.notify(func(e *pendingEvents) { e.links = addOnce(e.links, node) })
}

// NodeGone reports that a node died or left the cluster.
func (r *Room) NodeGone(node string) {
	r.notify(func(e *pendingEvents) { e.lost = addOnce(e.lost, node) })
}

func (r *Room) Place(record *meshpb.Room) { r.notify(func(e *pendingEvents) { e.record = record }) }

// Detach makes a room provisional that placement closed only because it did not reach its nodes.
func (r *Room) Detach() {
	r.notify(func(e *pendingEvents) { e.detach, e.record = true, nil })
}

// handleEvents handles lost nodes before links, because a node that is back has a new session.
func (r *Room) handleEvents() {
	r.mu.Lock()
	e := r.pending
	r.pending = pendingEvents{}
	r.mu.Unlock()
	if e.detach {
		r.exchange.Detach()
	}
	if e.record != nil {
		r.place(e.record)
	}
	for _, node := range slices.Concat(e.lost, e.links) {
		r.keepForReturn(node)
	}
	for _, node := range e.lost {
		r.exchange.Lost(node)
	}
	for _, node := range e.links {
		r.exchange.Linked(node)
	}
	if len(e.links) > 0 {
		r.tracks.Route()
	}
	if e.forwards {
		for _, f := range r.forwarded {
			f.follow()
		}
	}
}

func (r *Room) place(record *meshpb.Room) {
	r.exchange.Merge(record)
	if record.Epoch != r.Epoch() {
		return
	}
	r.exchange.Place(record)
	r.tracks.Configure(record.Settings)
	r.tellRoom(false)
}
