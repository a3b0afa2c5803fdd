package rtc

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"maille/node/limits/rejection"
	"maille/node/rtc/icelite"
	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/fault"
)

// Peer is the node's end of a PeerConnection. A client has an Uplink and a Downlink, or a Duplex.
type Peer struct {
	engine  *Engine
	role    Role
	options Options
	log     *slog.Logger
	h       Handler
	unit    *fault.Unit
	// endHandshake frees the peer's admission slot, if it holds one.
	endHandshake func()
	// events is the queue of handler calls. Its length is bounded, because a peer only queues its state changes, at
	// most sdp.MaxOfferSections tracks, one demand update per track, one offer at a time, and dataInFlight messages.
	events *Calls
	done   chan struct{} // closed when shutdown starts
	ended  chan struct{} // closed when shutdown is complete
	once   sync.Once
	loops  sync.WaitGroup // the peer's goroutines

	media     *rtpio.Client
	transport *transport
	cert      *certificate
	feedbacks feedbacks // used by Control, which is never called concurrently
	path      pathToClient
	jobs      jobs
	inbound   pathFromClient
	bySSRC    ssrcIndex
	awake     awakeList
	traffic   [2]trafficCounters // by relay.Kind
	readings  readings
	shared    *SharedAudio // nil without ShareAudio
	backlogs  atomic.Int32 // subscriptions with an audio.Backlog

	exchange sync.Mutex // held during each offer/answer exchange; taken before mu

	mu         sync.Mutex // guards all below
	state      State
	candidates int
	untrickled []string // candidates that trickle has yet to send; nil before the first description
	restarts   []int64  // times of the last ICE restarts, at most maxRestarts
	sections   []*section
	up         uplink
	down       downlink
	data       dataChannels
}

func (p *Peer) initParts() {
	p.up.peer, p.down.peer, p.path.peer, p.data.peer = p, p, p, p
	p.down.init()
}

// NewPeer creates a peer, which is idle until it receives an offer or has something to offer. h receives events until
// State(Closed). While many clients are connecting, NewPeer blocks for up to handshakeWaitTimeout and may return
// ErrBusy, unless Options.Resumed is set.
func (e *Engine) NewPeer(h Handler, o Options) (*Peer, error) {
	p := &Peer{
		engine: e, role: o.Role, options: o, h: h,
		log:    e.log.With("peer", o.Name, "role", o.Role.String()),
		events: NewCalls(), done: make(chan struct{}), ended: make(chan struct{}),
	}
	p.initParts()
	p.unit = e.faults.Unit(fault.Session, p.startClose, "peer", o.Name, "role", o.Role.String())
	p.events.Unit, p.endHandshake = p.unit, func() {}
	var err error
	if p.cert, err = e.certificateFor(o); err != nil {
		return nil, err
	}
	if o.Role.sends() { // every client has one such peer; its Uplink connects only if it publishes
		if p.endHandshake, err = e.admission.enter(p.unit, o.Resumed); err != nil {
			return nil, err
		}
	}
	p.options.TCPOnly = o.TCPOnly && e.tcp != nil
	p.options.AwaitAnswer = o.AwaitAnswer && o.Role == Duplex
	p.media = e.media.NewClient(fromClient{p}, p.unit, maxStreams)
	p.up.sections, p.up.readers = make(map[string]*upSection), make(map[*reader]struct{})
	if o.Resumed {
		p.path.renumberings = maxRenumberings
		p.inbound.releases = rembRepeats // lift any REMB limit that the previous node set
	}
	p.data.slots, p.data.phase = make(chan struct{}, dataInFlight), e.now()
	p.transport = newTransport(p)
	p.initJobs()
	if err = e.add(p); err != nil {
		p.endHandshake()
		p.transport.close()
		return nil, err
	}
	if o.Role == Downlink {
		p.unit.Go(&p.loops, p.down.sendOffers)
	}
	if o.Role == Duplex {
		p.unit.Go(&p.loops, p.down.requestSections)
	}
	return p, nil
}

// refuse counts rejected input from the client.
func (p *Peer) refuse(why rejection.Reason) { p.engine.refused.Add(why) }

// State returns the current transport state, which the handler may not have received yet.
func (p *Peer) State() State {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state
}

// observe derives the peer's state from its transport.
func (p *Peer) observe() {
	if p.updateState() {
		p.down.startSubscribers()
	}
}

// updateState reports whether the peer has just become connected.
func (p *Peer) updateState() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.state
	var why error
	switch ice := p.transport.ice.Status().State; {
	case p.closing():
	case ice == icelite.Connected && p.transport.secured.Load():
		s = Connected
	case ice == icelite.Disconnected, ice == icelite.Checking && s == Failed: // so that a failed restart is reported too
		s = Disconnected
	case ice == icelite.Failed:
		s, why = Failed, ErrLost
	}
	changed := s != p.state && p.state != Closed
	if changed {
		p.state = s
		p.post(func() { p.h.State(s, why) })
	}
	return changed && s == Connected
}

// post queues a handler call. It never blocks.
func (p *Peer) post(f func()) { p.events.Add(f) }

// Close closes the peer and waits for all its goroutines to exit. The handler must not call it.
func (p *Peer) Close() error {
	p.startClose(nil)
	<-p.ended
	return nil
}

// Closing reports whether the peer has started to close.
func (p *Peer) Closing() bool { return p.closing() }

func (p *Peer) startClose(why error) {
	p.once.Do(func() {
		close(p.done)
		p.unit.Go(nil, func() { p.finish(why) }) // Close waits for ended
	})
}

// finish releases the peer's resources. After a panic its state may be inconsistent, so a step that panics must not
// prevent the later ones.
func (p *Peer) finish(why error) {
	p.endHandshake()
	waitFor(&p.exchange) // an exchange may still publish tracks and start subscriptions
	p.do(p.transport.close)
	for _, s := range p.down.subscribers() {
		p.Unsubscribe(s.down.Sid)
	}
	for _, j := range p.jobs.all() {
		j.End()
	}
	p.do(p.path.pacer.close)
	p.do(p.media.Close)
	waitFor(&p.mu) // wait for callers that saw the peer open and are about to start a goroutine
	p.loops.Wait()
	p.mu.Lock()
	for _, s := range p.up.sections {
		p.do(func() { p.up.unpublish(s, false) })
	}
	p.state = Closed
	p.mu.Unlock()
	p.events.Close(false, func() { p.h.State(Closed, why) })
	p.events.Wait()
	p.engine.remove(p)
	close(p.ended)
}

// waitFor returns once the current holder of l, if any, has released it.
func waitFor(l sync.Locker) {
	l.Lock()
	defer l.Unlock()
}

func (p *Peer) closing() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// run starts f in a goroutine owned by the peer, unless the peer is closing.
func (p *Peer) run(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closing() {
		p.unit.Go(&p.loops, f)
	}
}

// Mids returns the tracks by mid as last negotiated or offered (SessionDescription.mid_to_track_id).
func (p *Peer) Mids() map[string]relay.TrackID {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := make(map[string]relay.TrackID)
	for mid, s := range p.up.sections {
		if s.pub != nil {
			out[mid] = s.pub.sid
		}
	}
	for _, s := range p.down.subs {
		if s.section != nil {
			out[s.section.mid] = s.down.Sid
		}
	}
	return out
}

// jobs are a peer's scheduled tasks. Jobs that its role does not need are nil.
type jobs struct {
	nack    *rtpio.Job // NACKs packets from the client that did not arrive
	report  *rtpio.Job // allocates bandwidth and sends sender reports
	pace    *rtpio.Job // sends the packets queued in the pacer
	copies  *rtpio.Job // sends redundant copies
	wait    *rtpio.Job // starts subscriptions delayed by Options.AwaitAnswer, or added under Options.OneOffer
	data    *rtpio.Job // sends queued data channel messages
	consent *rtpio.Job // applies the ICE timeouts
	repeat  *rtpio.Job // see repeater
	backlog *rtpio.Job // sends the start of a turn
}

func (j *jobs) all() []*rtpio.Job {
	return []*rtpio.Job{j.nack, j.report, j.pace, j.copies, j.wait, j.data, j.consent, j.repeat, j.backlog}
}

func (p *Peer) initJobs() {
	c, j := p.media, &p.jobs
	j.consent = c.NewJob(rtpio.Regular, p.transport.checkConsent)
	j.repeat = c.NewJob(rtpio.Regular, p.transport.repeatDTLS)
	if p.role.receives() {
		j.nack = c.NewJob(rtpio.Soon, p.up.requestMissing)
	}
	if p.role.sends() {
		j.report, j.pace = c.NewJob(rtpio.Regular, p.sendReports), c.NewJob(rtpio.Soon, p.path.sendPaced)
		j.data = c.NewJob(rtpio.Soon, p.data.flush)
		j.copies = c.NewJob(rtpio.Soon, p.path.sendCopies)
		j.backlog = c.NewJob(rtpio.Soon, p.sendBacklogs)
		p.path.pacer.wake = func() { j.pace.RunAt(p.engine.now() + int64(paceTick)) }
		p.data.ready = func() { j.data.RunAt(p.engine.now()) }
	}
	if p.options.AwaitAnswer || p.options.OneOffer {
		j.wait = c.NewJob(rtpio.Soon, p.down.endWaits)
	}
}
