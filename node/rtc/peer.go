package rtc

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/guard"
	"maille/node/media"
	"maille/relay"
)

// Peer is the node's end of a PeerConnection. A client has an Uplink and a Downlink, or a Duplex.
type Peer struct {
	engine  *Engine
	role    Role
	options Options
	log     *slog.Logger
	h       Handler
	pc      *webrtc.PeerConnection
	// events are calls of the handler. Their number is bounded by what a peer adds: its states, at most
	// sdp.MaxOfferSections tracks, one demand for each, one offer at a time, and dataInFlight messages.
	events *Calls
	done   chan struct{} // closed when closing begins
	ended  chan struct{} // closed when nothing of the peer is left
	once   sync.Once
	loops  sync.WaitGroup // the peer's goroutines

	media     *media.Client
	tcp       tcpPaths
	feedbacks feedbacks // used by one call of control at a time
	filter    *dtlsFilter
	path      pathToClient
	jobs      jobs
	inbound   pathFromClient
	bySSRC    ssrcIndex

	exchange sync.Mutex // held during each exchange of descriptions; taken before mu
	sctp     sync.Mutex // held while pion's SCTP state is read; finish waits for it before it closes pc

	mu         sync.Mutex // guards all below
	state      State
	candidates int
	untrickled []string // see trickle; nil before the first description
	restarts   []int64  // times of the last ICE restarts, at most maxRestarts
	sections   []*section
	up         uplink
	down       downlink
	data       dataChannels
}

// NewPeer makes a peer that waits for an offer, or for something to offer. h is called until
// State(Closed).
func (e *Engine) NewPeer(h Handler, o Options) (*Peer, error) {
	p := &Peer{
		engine: e, role: o.Role, options: o, h: h,
		log:    e.log.With("peer", o.Name, "role", o.Role.String()),
		events: NewCalls(), done: make(chan struct{}), ended: make(chan struct{}),
	}
	p.options.TCPOnly = o.TCPOnly && e.tcp != nil
	p.options.AwaitAnswer = o.AwaitAnswer && o.Role == Duplex
	p.filter = newDTLSFilter(p)
	p.media = e.media.NewClient(fromClient{p}, maxStreams)
	p.up.sections, p.up.readers = make(map[string]*upSection), make(map[*reader]struct{})
	p.down.init()
	if o.Resumed {
		p.path.renumberings = maxRenumberings
		p.inbound.releases = rembRepeats // the previous node may have limited the client
	}
	p.data.slots = make(chan struct{}, dataInFlight)
	p.initJobs()
	err := e.connect(p)
	if err != nil {
		return nil, fmt.Errorf("rtc: new peer: %w", err)
	}
	pc := p.pc
	if o.Role == Downlink && !o.Resumed {
		err = p.openChannels(nil)
	}
	if err == nil {
		err = e.add(p)
	}
	if err != nil {
		_ = pc.Close()
		return nil, err
	}
	// Only now: from here on pion's calls can end the peer, which its goroutines do.
	pc.OnConnectionStateChange(func(webrtc.PeerConnectionState) { p.observe() })
	pc.SCTP().OnClose(func(error) { p.startClose(ErrLost) }) // the client said goodbye
	pc.OnICEConnectionStateChange(func(s webrtc.ICEConnectionState) {
		if s == webrtc.ICEConnectionStateConnected {
			p.reached(StepICE)
		}
	})
	pc.SCTP().Transport().OnStateChange(func(s webrtc.DTLSTransportState) {
		switch s {
		case webrtc.DTLSTransportStateConnected:
			p.reached(StepDTLS)
		case webrtc.DTLSTransportStateFailed:
			p.startClose(ErrLost) // no restart of ICE brings it back
		}
	})
	pc.SCTP().Transport().ICETransport().OnSelectedCandidatePairChange(p.setRoute)
	pc.OnDataChannel(p.clientChannel)
	if o.Role == Downlink {
		p.loops.Go(p.sendOffers)
	}
	if o.Role == Duplex {
		p.loops.Go(p.requestSections)
	}
	return p, nil
}

// refuse counts something of the client that was turned away.
func (p *Peer) refuse(why guard.Reason) { p.engine.refused.Add(why) }

// State returns the newest transport state, which the handler may not have yet.
func (p *Peer) State() State {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state
}

// observe does not use pion's argument: pion calls from goroutines that may overtake each other.
func (p *Peer) observe() {
	p.mu.Lock()
	s := p.state
	var why error
	switch p.pc.ConnectionState() {
	case webrtc.PeerConnectionStateConnected:
		s = Connected
	case webrtc.PeerConnectionStateDisconnected:
		s = Disconnected
	case webrtc.PeerConnectionStateFailed:
		s, why = Failed, ErrLost
	case webrtc.PeerConnectionStateClosed:
		p.mu.Unlock()
		p.startClose(ErrLost)
		return
	}
	changed := s != p.state && p.state != Closed
	if changed {
		p.state = s
		p.post(func() { p.h.State(s, why) })
	}
	p.mu.Unlock()
	if changed && s == Connected {
		p.startSubscribers()
	}
}

// post queues a call of the handler. It never blocks.
func (p *Peer) post(f func()) { p.events.Add(f) }

// Close waits until no goroutine of the peer is left. The handler must not call it.
func (p *Peer) Close() error {
	p.startClose(nil)
	<-p.ended
	return nil
}

func (p *Peer) startClose(why error) {
	p.once.Do(func() {
		close(p.done)
		go p.finish(why)
	})
}

// settleTime is how long a peer that closes waits before it closes the connection in pion, which handles the last
// packets meanwhile. If the client's goodbye reached pion later, pion would wait for a timer while it holds a lock that
// its other goroutines need. So packets that arrive after the peer began to close are dropped (Peer.takes).
const settleTime = time.Millisecond

func (p *Peer) finish(why error) {
	// An exchange makes pion create an ICE agent, even while it closes; nobody would end that one.
	waitFor(&p.exchange)
	waitFor(&p.sctp)
	time.Sleep(settleTime)
	if err := p.pc.GracefulClose(); err != nil {
		p.log.Debug("closing", "err", err)
	}
	for _, s := range p.subscribers() {
		p.Unsubscribe(s.down.Sid)
	}
	for _, j := range []*media.Job{p.jobs.nack, p.jobs.report, p.jobs.pace, p.jobs.wait, p.jobs.data} {
		j.End()
	}
	p.path.pacer.close()
	p.media.Close()
	waitFor(&p.mu) // whoever saw the peer open under mu has started its loop by now
	p.loops.Wait()
	p.mu.Lock()
	for _, s := range p.up.sections {
		p.unpublish(s, false)
	}
	p.state = Closed
	p.mu.Unlock()
	p.events.Close(false, func() { p.h.State(Closed, why) })
	p.events.Wait()
	p.engine.remove(p)
	close(p.ended)
}

// waitFor returns once nobody holds a lock that was taken before.
func waitFor(l sync.Locker) {
	l.Lock()
	defer l.Unlock()
}

// associated reports whether the client's SCTP association stands, or the peer closes. pion may hold the
// lock of that state for 400 ms. Whoever reads the client's packets must not wait for it, and in a
// synctest bubble would wait for ever.
func (p *Peer) associated() bool {
	p.sctp.Lock()
	defer p.sctp.Unlock()
	return p.closing() || p.pc.SCTP().State() == webrtc.SCTPTransportStateConnected
}

func (p *Peer) closing() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// run starts a goroutine of the peer, unless it closes.
func (p *Peer) run(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closing() {
		p.loops.Go(f)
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

// jobs are the timed work of a peer; those that its role has no use for are nil.
type jobs struct {
	nack   *media.Job // request packets that the client sent and that did not come
	report *media.Job // divide the bandwidth, and send sender reports
	pace   *media.Job // send what waits in the pacer
	wait   *media.Job // end the waits of Options.AwaitAnswer
	data   *media.Job // send what waits for a data channel
}

func (p *Peer) initJobs() {
	a, j := p.engine.media.Scheduler(), &p.jobs
	if p.role.receives() {
		j.nack = a.Add(media.Soon, p.requestMissing)
	}
	if p.role.sends() {
		j.report, j.pace, j.data = a.Add(media.Regular, p.sendReports), a.Add(media.Soon, p.sendPaced), a.Add(media.Soon, p.data.flush)
		p.path.pacer.wake = func() { j.pace.RunAt(p.engine.now() + int64(paceTick)) }
		p.data.ready = func() { j.data.RunAt(p.engine.now()) }
	}
	if p.options.AwaitAnswer {
		j.wait = a.Add(media.Soon, p.endWaits)
	}
	if p.options.OneOffer {
		j.wait = a.Add(media.Regular, p.attend)
		j.wait.RunAt(p.engine.now() + int64(aliveEvery))
	}
}
