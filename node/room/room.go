package room

import (
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/room/clientview"
	"maille/node/room/data"
	"maille/node/room/events"
	"maille/node/room/exchange"
	"maille/node/room/liveness"
	"maille/node/room/media"
	"maille/node/room/rating"
	"maille/node/room/roster"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
	"maille/relay/fault"
)

var (
	// ErrClosed is returned when the room has closed on this node.
	ErrClosed = status.Error(codes.Unavailable, "the room has ended on this node")
	// ErrFull is returned when max_participants is reached.
	ErrFull = errors.New("room: full")
)

const (
	// inboxSize is the number of functions that can be queued for the loop. When the queue is full, the goroutines that
	// read from clients and links block.
	inboxSize = 1024
	// tickInterval is how often timeouts are checked and, by default, audio levels are evaluated (LiveKit's value).
	tickInterval = 400 * time.Millisecond
	// slowInterval is how often connection quality is sent to clients (LiveKit's value) and roster digests are sent to
	// other nodes.
	slowInterval = media.QualityInterval
	// tokenInterval is how often clients receive a new token for resuming. Each token is valid for ten minutes.
	tokenInterval = 5 * time.Minute
)

// Room is the part of a room that runs on this node. The fields from roster onward are owned by its loop.
type Room struct {
	Sessions *Sessions
	API      *API

	env     *limitedEnv
	log     *slog.Logger
	name    string
	trailer []byte // marks injected silent frames; see media.Trailer
	unit    *fault.Unit

	mu      sync.Mutex    // guards pending
	pending pendingEvents // events not yet handled by the loop
	wake    chan struct{} // capacity 1; signals that events are pending
	inbox   chan func()
	done    chan struct{}             // closed when the loop has exited
	opened  atomic.Pointer[time.Time] // or activated

	roster          *roster.Roster
	exchange        *exchange.Exchange
	tracks          *media.Tracks
	data            *data.Hub
	participantView *clientview.Participants
	activity        *events.Room
	barred          map[string]bool // nodes whose link passes outside the room's regions

	local      map[string]*Participant   // by identity
	forwarded  map[string]*forwarded     // forwarded participants and callers, by identity
	switched   map[string]protocolSwitch // clients that should use a protocol other than UDP
	emptySince time.Time                 // when the last local participant left, ignoring agents and egress; zero if occupied
	visited    bool                      // a participant other than an agent or egress has joined here
	closing    *liveness.End             // leave reason sent to clients; nil until Close
	ended      []*Participant            // participants removed by Close
	waiters    waiters

	transcriber Transcriber
	viewers     viewers

	// These parts have their own state, and refer back to the Room.
	speakers  activeSpeakers
	ratings   ratings
	health    health
	updates   updates
	capacity  capacity
	faults    containment
	recorders recorders
}

func New(env Env, record *meshpb.Room, log *slog.Logger) *Room {
	return start(env, record, false, log)
}

func start(node Env, record *meshpb.Room, standby bool, log *slog.Logger) *Room {
	env := &limitedEnv{Env: node}
	env.regions.Store(new(record.GetSettings().GetAllowedRegions()))
	r := &Room{
		env: env, log: log.With("room", record.Name, "epoch", record.Epoch),
		name: record.Name, trailer: media.Trailer(record.Sid),
		wake: make(chan struct{}, 1), inbox: make(chan func(), inboxSize), done: make(chan struct{}),
		roster: roster.New(), local: make(map[string]*Participant), switched: make(map[string]protocolSwitch),
		emptySince: env.Now(), forwarded: make(map[string]*forwarded), waiters: make(waiters),
		barred: make(map[string]bool),
	}
	r.capacity.room, r.faults.room = r, r
	r.speakers = activeSpeakers{
		room: r, ranking: clientview.NewSpeakers(speakersTTL(env.Audio())),
		speaking: make(map[string]*livekit.SpeakerInfo),
	}
	r.ratings = ratings{room: r, qualities: rating.NewReports(), unheard: make(map[string]*unheardNode)}
	r.updates = updates{room: r, resumed: make(map[*Participant]bool)}
	r.recorders = recorders{room: r, byIdentity: make(map[string]*Recorder)}
	r.health = health{room: r, links: make(map[string]*roompb.LinkHealth), reports: make(map[string]healthReport)}
	r.opened.Store(new(env.Now()))
	r.unit = env.Faults().Unit(fault.Room, r.faults.noteFault, "room", record.Name)
	r.exchange = exchange.New(env, peers{r}, r.roster, record, r.log)
	r.exchange.SetStandby(standby)
	r.API = &API{room: r}
	r.Sessions = newSessions(r)
	r.tracks = media.NewTracks(env, record, r.roster, r.exchange, r.post, r.log)
	r.tracks.Unit = r.unit
	r.data = data.NewHub(env, r.roster, r.exchange, crowd{r}, r.post, r.log)
	r.data.OnChat = func(c events.Chat) {
		c.Room = r.name
		env.Events().Carried(c)
	}
	r.applySettings()
	r.participantView = clientview.NewParticipants(r.roster)
	r.activity = env.Events().Room(r.roster)
	r.updates.lastInfo = r.info()
	r.place(record)
	r.unit.Go(nil, r.run) // Close waits for done
	return r
}

// Name, Sid and Epoch identify the room instance. Sid and Epoch change when it merges into another instance.
func (r *Room) Name() string  { return r.name }
func (r *Room) Sid() string   { return r.exchange.Instance().Sid }
func (r *Room) Epoch() uint64 { return r.exchange.Instance().Epoch }

// Done is closed when the room has closed on this node.
func (r *Room) Done() <-chan struct{} { return r.done }

func (r *Room) run() {
	defer close(r.done)
	defer r.data.Close()
	if r.unit.Do(r.loop); r.faults.crashed() {
		if r.closing == nil {
			r.closing = &liveness.End{Reason: livekit.DisconnectReason_STATE_MISMATCH, Action: livekit.LeaveRequest_RECONNECT}
		}
		r.env.Crashed(r)
	}
	r.shutDown()
}

func (r *Room) loop() {
	tick, slow, token := time.NewTicker(tickInterval), time.NewTicker(slowInterval), time.NewTicker(tokenInterval)
	defer tick.Stop()
	defer slow.Stop()
	defer token.Stop()
	var levels <-chan time.Time // nil if tick measures the levels
	if interval := levelInterval(r.env.Audio()); interval != tickInterval {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		levels = ticker.C
	}
	for r.closing == nil && !r.faults.crashed() {
		select {
		case f := <-r.inbox:
			r.handleEvents() // handle pending events first, since f may depend on them
			f()
		case <-r.wake:
			r.handleEvents()
		case <-tick.C:
			r.tick()
		case <-levels:
			r.speakers.measureLevels()
		case <-slow.C:
			r.slowTick()
		case <-token.C:
			r.faults.forEach(func(p *Participant) { p.token.refresh() })
			r.faults.forEach((*Participant).renewShared)
		}
		r.waiters.wake()
	}
	for n := len(r.inbox); n > 0 && !r.faults.crashed(); n-- {
		(<-r.inbox)() // admit any queued participants, so that they are told to leave too
	}
}

func (r *Room) tick() {
	if levelInterval(r.env.Audio()) == tickInterval {
		r.speakers.measureLevels()
	}
	r.exchange.Tick()
	r.apply(r.roster.Expire(r.env.Now()))
	r.Sessions.reconcile()
	r.exchange.Recruit()
	r.exchange.GreetLateNodes()
	r.Sessions.noteIsolation()
	r.health.noteLoad()
	r.data.Tick()
	r.followDetours()
	r.tracks.Route()
	r.ratings.reportUnheard()
	r.Sessions.expire()
	r.updates.send(r.participantView.Overdue(r.env.Now()))
	r.participantView.Expire(r.env.Now())
	r.updates.sendBatch()
	r.updates.sendPromoted()
	r.updates.sendMissedDepartures()
	r.faults.forEach((*Participant).tick)
}

func (p *Participant) tick() {
	if p.updatePending {
		p.Changed()
	}
	p.forwards.check()
	p.list.followWebinar()
	p.list.endQuiet()
	p.recoverDataRequests()
	p.checkAttempt()
	p.checkSilence()
	p.observation.sendInitialPing()
	if p.moveDeferred && p.session.State == liveness.Present {
		p.room.Sessions.migrate(p)
	}
	p.subscriber.StartDeferred()
	p.sendDueMutes()
	p.subscriber.AdmitWaiting()
	p.subscriber.SelectAudio()
	if p.conn != nil {
		p.publisher.TellKnown()
		p.publisher.RecoverUnmutes()
		p.publisher.RestartProbe()
		p.publisher.FollowShedding()
	}
	p.publisher.NoteStreams()
	if p.conn != nil && p.token.unchecked {
		p.token.check()
	}
}

func (r *Room) slowTick() {
	r.exchange.Digests()
	r.updates.rosterEncoder.Reset()
	r.activity.Check(r.connected, r.info(), r.env.Now())
	r.updates.sendRoomUpdate(true)
	r.faults.forEach(func(p *Participant) {
		p.subscriber.Check()
		p.publisher.RepeatQualities()
	})
	r.ratings.rateConnections()
	r.closeIdleStandby()
}

// post queues a function to run on the loop. It returns false if the room has closed.
func (r *Room) post(f func()) bool {
	select {
	case r.inbox <- f:
		return true
	case <-r.done:
		return false
	}
}

// call runs a function on the loop and waits for it to return.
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

// callErr is like call, for a function that returns an error.
func (r *Room) callErr(f func() error) (err error) {
	if closed := r.call(func() { err = f() }); closed != nil {
		return closed
	}
	return err
}

// Close closes the room on this node. It returns once all of the room's work has stopped.
func (r *Room) Close(reason livekit.DisconnectReason, action livekit.LeaveRequest_Action) {
	_ = r.call(func() { r.closing = &liveness.End{Reason: reason, Action: action} })
	<-r.done
	for _, p := range r.ended {
		p.work.Wait()
	}
}

// pendingEvents holds events from goroutines that serve all rooms and therefore must not block on any one room's loop.
type pendingEvents struct {
	lost   []string     // nodes that died or left the cluster
	links  []string     // nodes whose link went up or down
	record *meshpb.Room // nil if placement is unchanged
	detach bool         // the room must become provisional; see Detach
	// forwards is true if a participant forwarded into or from this room has changed.
	forwards bool
	fault    bool // a participant, caller or recorder has panicked
	revoked  bool // tokens have been revoked
	keys     bool // the signing keys have changed

	activated bool     // the room is no longer a standby
	shared    []string // identities; see ChangesShared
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

// LinkChanged notifies the room that the link to a node went up or down.
func (r *Room) LinkChanged(node string) {
	r.notify(func(e *pendingEvents) { e.links = addOnce(e.links, node) })
}

// NodeGone notifies the room that a node died or left the cluster.
func (r *Room) NodeGone(node string) {
	r.notify(func(e *pendingEvents) { e.lost = addOnce(e.lost, node) })
}

func (r *Room) Place(record *meshpb.Room) { r.notify(func(e *pendingEvents) { e.record = record }) }

// Detach makes the room a provisional instance (see exchange.Instance). It is used when placement closed the room only
// because the room's nodes were unreachable.
func (r *Room) Detach() {
	r.notify(func(e *pendingEvents) { e.detach, e.record = true, nil })
}

// handleEvents processes the pending events. Lost nodes are handled before link changes, because a node that has
// reconnected has a new link session.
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
		r.Sessions.saveRejoinState(node)
	}
	for _, node := range e.lost {
		r.exchange.Lost(node)
	}
	for _, node := range e.links {
		r.exchange.Linked(node)
	}
	if len(e.links) > 0 {
		r.tracks.Route()
		r.exchange.Recruit()
	}
	if e.activated {
		r.activated()
	}
	for _, identity := range e.shared {
		r.Sessions.mergeShared(identity)
	}
	if e.forwards {
		for _, f := range r.forwarded {
			f.sync()
		}
		r.faults.forEach(func(p *Participant) { p.forwards.check() })
	}
	if e.fault {
		r.faults.removeFailed()
	}
	if e.revoked {
		r.Sessions.expel()
	}
	if e.keys {
		r.faults.forEach(func(p *Participant) { p.token.refresh() })
	}
}

func (r *Room) place(record *meshpb.Room) {
	r.exchange.Merge(record)
	if record.Epoch != r.Epoch() {
		return
	}
	r.env.regions.Store(new(record.GetSettings().GetAllowedRegions()))
	r.exchange.Place(record)
	r.tracks.Configure(record.Settings)
	r.updates.sendRoomUpdate(false)
}
