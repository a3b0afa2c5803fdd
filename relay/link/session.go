package link

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"maille/relay"
	"maille/relay/fault"
	"maille/relay/link/path"
	"maille/relay/wire"
)

// Session is a live connection to one peer. No state carries over from one session to the next.
type Session struct {
	endpoint *Endpoint
	peer     string
	id       uint64
	dialer   bool // this node dialed, because its name sorts first
	remote   net.Addr

	conn    *quic.Conn // the control connection
	stream  *quic.Stream
	control controlQueue // messages waiting to be written to stream

	ctx    context.Context // canceled when the session ends, with the reason as its cause
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup
	ended  chan struct{} // closed after Handler.Down has returned

	unit        *fault.Unit // a panic ends the session
	handlerUnit *fault.Unit // see callHandler

	liveness liveness
	idling   idling
	delay    delay
	routing  routing
	clock    peerClock
	lanes    lanes
	repairs  repairRequests
	parity   parity
	shedding shedding
	queue    queue
	sent     path.Sent
	arrivals path.Arrivals
	incoming incomingStreams
	outgoing outgoingStreams
	channels channels
	wakeup   chan struct{} // wakes the maintain goroutine before its timer fires
	counters counters
	budget   budget
	rates    rates

	// The fields below are accessed only by the maintain goroutine.
	trial       path.LossTrial
	reducedSize bool           // datagrams are smaller than wire.MaxDatagram
	reported    []wire.Arrival // reused for each report
}

func newSession(e *Endpoint, peer string, id uint64, g peerConn, dialer bool) *Session {
	conn := g.conn
	s := &Session{
		endpoint: e, peer: peer, id: id, dialer: dialer, remote: conn.RemoteAddr(),
		conn: conn, stream: g.stream, ended: make(chan struct{}),
		wakeup: make(chan struct{}, 1),
	}
	s.ctx, s.cancel = context.WithCancelCause(e.ctx)
	s.initUnits(e.cfg.Faults)
	s.init()
	s.queue.cadence = e.cfg.Cadence
	s.liveness.lastReceived.Store(relay.Now())
	s.MarkInUse()
	s.lanes.control, s.lanes.limit = newLane(s, conn), int(min(max(g.lanes, 1), maxLanes))
	s.sent.StartSmall()
	return s
}

// init initializes the session's components.
func (s *Session) init() {
	s.lanes.accepted = make(chan acceptedLane)
	s.lanes.inUse.Store(&laneSet{shared: []int{0}})
	s.control.init()
	s.queue.init()
	s.liveness.early.changed = make(chan struct{}, 1)
	s.channels.s, s.channels.out, s.channels.in = s, make(map[string]*channel), make(map[string]chan struct{})
	s.outgoing.init(s)
	s.incoming.byHandle = make(map[uint16]*Upstream)
	s.liveness.s, s.delay.s, s.lanes.s, s.repairs.s, s.shedding.s = s, s, s, s, s
}

// Peer returns the name of the peer node.
func (s *Session) Peer() string { return s.peer }

// RTT returns the smoothed network round-trip time, or 0 before the first reply. Until the first delay
// measurement, the value includes the processing time on both nodes.
func (s *Session) RTT() time.Duration {
	if path := s.delay.rtt.Load(); path != 0 {
		return time.Duration(path)
	}
	return time.Duration(s.liveness.smoothedResponse.Load())
}

// Done is closed when the session ends; Handler.Down follows.
func (s *Session) Done() <-chan struct{} { return s.ctx.Done() }

// end ends the session. The error from the first call is passed to Handler.Down.
func (s *Session) end(err error) { s.cancel(err) }

// run calls Handler.Up, runs the session until it ends, and calls Handler.Down.
func (s *Session) run() {
	defer s.endpoint.removeSession(s)
	s.do(func() {
		s.endpoint.log.Debug("link up", "peer", s.peer, "addr", s.remote)
		s.endpoint.cfg.Handler.Up(s)
	})
	for _, f := range []func(){
		s.readControl, s.writeControl, s.channels.accept, s.acceptTunnels, s.maintain, s.bundle, s.lanes.control.write,
		func() { s.fail(s.lanes.control.read()) },
	} {
		s.unit.Go(&s.wg, f)
	}
	if !s.dialer {
		s.unit.Go(&s.wg, s.lanes.serve)
	}
	<-s.ctx.Done()
	err := context.Cause(s.ctx)
	code := quic.ApplicationErrorCode(codeFailed)
	if errors.Is(err, ErrClosed) || errors.Is(err, ErrForgotten) {
		code = codeClosed
	}
	_ = s.conn.CloseWithError(code, err.Error())
	s.channels.close()
	s.wg.Wait()

	s.do(func() { s.release(err) })
	s.endpoint.log.Debug("link down", "peer", s.peer, "err", err)
	s.do(func() { s.endpoint.cfg.Handler.Down(s, err) })
}

// release ends all streams, and releases the packets that the session holds.
func (s *Session) release(err error) {
	for _, u := range s.incoming.end(err) {
		u.finish(err)
	}
	for _, o := range s.outgoing.end(err) {
		s.do(func() { o.close() }) // detach the other streams even if the queue is inconsistent
	}
	s.queue.release()
}

// fail ends the session because of an error on one of its connections. If the session is
// already ending, the error is only a consequence and is ignored.
func (s *Session) fail(err error) {
	if s.ctx.Err() == nil {
		s.end(err)
	}
}

// maintain runs until the session ends. It detects a silent peer, sends probes and feedback, and adapts the send rate
// and the set of layers that are sent.
func (s *Session) maintain() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var (
		id        uint32
		nextProbe = relay.Now()
		lastProbe int64
		probedFor int64 // the value of suspectedSince when the suspected peer was last probed
		due       = nextProbe
	)
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-timer.C:
		case <-s.wakeup:
		}
		now := relay.Now()
		s.liveness.checkQUICActivity(now)
		late := max(now-due, 0)
		if late > pauseThreshold {
			s.liveness.ignorePause(late, now)
		}
		silent := s.liveness.silentSince() + int64(downTimeout+probeInterval)
		if now > silent {
			s.end(ErrSilent)
			return
		}
		suspected := s.liveness.suspectedSince.Load()
		if suspected != 0 && s.liveness.hasDied(suspected, now) {
			s.end(ErrDied)
			return
		}
		if suspected != probedFor && suspected != 0 {
			probedFor, nextProbe = suspected, now
		}
		s.recoverFromOutage(late)
		s.tuneRoute(now, now >= nextProbe)
		quietAt := s.liveness.quietAt()
		quiet := suspected != 0 || now >= quietAt
		if quiet && now < nextProbe && now-lastProbe >= int64(quietProbeInterval) {
			lastProbe = now
			s.sendProbe(id, now)
		}
		if now >= nextProbe {
			nextProbe = now + int64(probeInterval)
			if idle := s.idle(now); !s.skipProbe(idle, now) {
				lastProbe = now
				id++
				s.sendRegularProbe(id, idle, now)
			}
			s.channels.closeIdle(now)
			s.measureRates(now)
			s.tuneSize(now)
			s.tryLimit(now)
			s.lanes.tune(now)
			s.shedding.tune(now)
			s.tuneParity(now)
		}
		overdueAt := s.liveness.early.update(now, late, s.liveness.slowestResponse.Load(), int64(s.RTT()))
		next := min(nextProbe, overdueAt, s.sendFeedback(now))
		if quiet {
			next = min(next, lastProbe+int64(quietProbeInterval))
		} else {
			next = min(next, quietAt)
		}
		wait := max(time.Duration(min(next, silent+1)-now), time.Millisecond)
		due = now + int64(wait)
		timer.Reset(wait)
	}
}

// sendRegularProbe sends a probe with a new ID, and the measurements that share its packet.
func (s *Session) sendRegularProbe(id uint32, idle bool, now int64) {
	s.liveness.probeSentAt[id%uint32(len(s.liveness.probeSentAt))].Store(now)
	s.sendProbe(id, now)
	s.delay.measure(s.lanes.control, now)
	if id%probesPerStats == 0 {
		s.sendStats()
	}
	if id%probesPerStats == 0 || id <= clockSamples || idle {
		s.sendTime()
	}
}

func (s *Session) sendProbe(id uint32, now int64) {
	s.liveness.early.noteProbe(now)
	s.routing.probes.Add(1)
	s.lanes.control.trySend(wire.AppendProbe(newDatagram(), wire.TypeProbe, id))
}

// probesPerStats is the number of probe intervals between stream statistics reports, which amounts to two seconds.
const probesPerStats = 10

// pauseThreshold is how late a timer must fire for the process to be assumed to have been suspended. On an idle
// machine, Go timers are more accurate than this.
const pauseThreshold = int64(20 * time.Millisecond)

// cpuBusyThreshold is the extra response time that indicates CPU overload.
const cpuBusyThreshold = int64(50 * time.Millisecond)

// wake wakes the maintain goroutine.
func (s *Session) wake() {
	select {
	case s.wakeup <- struct{}{}:
	default:
	}
}
