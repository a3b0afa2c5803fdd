package link

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	linkpb "maille/proto/link"
	"maille/relay/wire"
)

// A lane with its own port is closed when it has not answered probes for laneTimeout although the control connection
// has.
const laneTimeout = int64(downTimeout + probeInterval)

// lanes are the connections that carry a session's media, with the link's own congestion control. The node that dialed
// the session opens them.
//
// Lane 0 carries feedback, and uses the same ports as the control connection. A busy link spreads its media over more
// lanes (spread.go), because each has its own goroutines. The first linkPortLanes use the link port too. Each further
// lane has a source port of its own if the firewall allows that, and thereby its own NIC queue and ECMP path. Only the
// link port takes detours, so such lanes are replaced for the time of one.
//
// The media of a lane that is not open takes lane 0, or else the control connection.
type lanes struct {
	s       *Session
	control *lane
	limit   int // how many lanes both nodes support
	open    [maxLanes]atomic.Pointer[lane]
	inUse   atomic.Pointer[laneSet]
	turn    turn // accessed only by the bundler

	taken    [maxLanes]atomic.Bool // a connection has been accepted, or keepOpen is running
	accepted chan acceptedLane     // unbuffered

	// The fields below are accessed only by the maintain goroutine.
	needed         laneCount // for what this node sends
	congestedUntil int64
}

// portKind says from which port a lane was dialed.
type portKind uint8

const (
	linkPort portKind = iota
	ownPort
	detourPort // the link port, because of a detour; only the dialer knows this kind
)

type acceptedLane struct {
	index int
	conn  *quic.Conn
}

// get returns where the media of a lane is sent.
func (ls *lanes) get(index int) *lane {
	if l := ls.usable(index); l != nil {
		return l
	}
	return ls.primary()
}

// usable returns a lane if it is open and follows the link's route, and otherwise nil.
func (ls *lanes) usable(index int) *lane {
	l := ls.open[index].Load()
	if l != nil && l.port == ownPort && ls.s.routing.detoured.Load() {
		return nil
	}
	return l
}

func (ls *lanes) duplicates() (packets uint64) {
	for i := range ls.open {
		if l := ls.open[i].Load(); l != nil {
			packets += l.conn.Duplicates()
		}
	}
	return packets
}

// primary returns where feedback is sent.
func (ls *lanes) primary() *lane {
	if l := ls.open[0].Load(); l != nil {
		return l
	}
	return ls.control
}

// tune adapts the lanes to the traffic, and probes those with their own port. It runs once per probe interval.
func (ls *lanes) tune(now int64) {
	s := ls.s
	ls.needed = ls.needed.next(s.rates.sent.perSecond.Load(), s.rates.sentBytes.perSecond.Load()/wire.MaxDatagram)
	// The peer's datagrams are counted as full-size, so this is at least what the peer wants to use.
	received := s.rates.received.perSecond.Load()
	peerNeeds := laneCount{}.next(received, received)
	for i := range ls.limit {
		if s.dialer && (ls.needed.includes(i) || peerNeeds.includes(i)) && !ls.taken[i].Load() {
			ls.taken[i].Store(true)
			s.unit.Go(&s.wg, func() { ls.keepOpen(i) })
		}
		if l := ls.open[i].Load(); l != nil {
			l.conn.SetQueueLimit(s.unprocessedLimit() / (1 + peerNeeds.own))
			ls.check(l, i)
		}
	}
	ls.spread(now)
}

// check closes a lane that has the wrong port or has failed. Lanes on the link port fail with the control connection.
func (ls *lanes) check(l *lane, index int) {
	switch s := ls.s; {
	case s.dialer && ls.hasWrongPort(l, index):
		_ = l.conn.QUIC().CloseWithError(codeClosed, "the route has changed")
	case l.port != ownPort:
	case ls.control.echoedAt.Load()-l.echoedAt.Load() > laneTimeout:
		_ = l.conn.QUIC().CloseWithError(codeFailed, "no reply to probes")
		s.resetLossStats() // the send rate did not cause that loss
		s.sent.LiftLimit()
	default:
		l.trySend(wire.AppendProbe(newDatagram(), wire.TypeProbe, 0))
	}
}

// hasWrongPort reports whether a lane must be dialed again because a detour has started or ended. After one, the lanes
// change one at a time, because each loses the packets that are in flight.
func (ls *lanes) hasWrongPort(l *lane, index int) bool {
	direct := ls.s.routing.directFor.Load()
	turn := int64(1+index-linkPortLanes) * int64(time.Second)
	return l.port == ownPort && direct == 0 || l.port == detourPort && direct > turn
}

// accept replies to the hello of a lane and passes it to the session. It returns false if that lane is already open, in
// which case the peer retries.
func (ls *lanes) accept(index uint32, conn *quic.Conn, answer func() error) bool {
	if ls.s.dialer || index >= uint32(ls.limit) || ls.taken[index].Swap(true) {
		return false
	}
	if answer() == nil {
		select {
		case ls.accepted <- acceptedLane{int(index), conn}:
			return true
		case <-ls.s.ctx.Done():
		}
	}
	ls.taken[index].Store(false)
	return false
}

// serve uses the connections that the peer opens, until the session ends.
func (ls *lanes) serve() {
	for s := ls.s; ; {
		select {
		case a := <-ls.accepted:
			s.unit.Go(&s.wg, func() {
				port := ownPort
				if a.index == 0 || addrPort(a.conn.RemoteAddr()) == addrPort(s.conn.RemoteAddr()) {
					port = linkPort
				}
				ls.use(a.index, a.conn, port)
				ls.taken[a.index].Store(false)
			})
		case <-s.ctx.Done():
			return
		}
	}
}

// keepOpen maintains a lane until the session ends. A lane that should have its own port alternates between a new one
// and the link port, because a firewall may allow only the latter.
func (ls *lanes) keepOpen(index int) {
	s := ls.s
	for failures := 0; s.ctx.Err() == nil; failures++ {
		port := linkPort
		switch {
		case index < linkPortLanes:
		case s.routing.directFor.Load() == 0:
			port = detourPort
		case failures%2 == 0:
			port = ownPort
		}
		wasOpen := ls.dial(index, port)
		if wasOpen {
			failures = -1
		}
		select {
		case <-s.ctx.Done():
		case <-time.After(redialBackoff.Delay(max(failures, 0))):
		}
	}
}

// dial opens a lane and uses it until it closes. It reports whether the lane was open.
func (ls *lanes) dial(index int, port portKind) bool {
	s := ls.s
	socket, release := s.endpoint.sockets.get(port == ownPort)
	defer release()
	hello := &linkpb.Hello{Kind: linkpb.Hello_KIND_LANE, Session: s.id, Lane: uint32(index)}
	g, err := s.endpoint.dial(s.ctx, socket, s.peer, s.remote.String(), hello)
	if err == nil {
		ls.use(index, g.conn, port)
	}
	return err == nil
}

// use sends and receives on a connection until it closes or the session ends.
func (ls *lanes) use(index int, conn *quic.Conn, port portKind) {
	s := ls.s
	var writer sync.WaitGroup
	defer writer.Wait()
	closeConn := func() { _ = conn.CloseWithError(codeClosed, "") }
	defer closeConn()
	defer context.AfterFunc(s.ctx, closeConn)()

	l := newLane(s, conn)
	l.index, l.port = uint8(index), port
	l.conn.OpenWindow(s.sent.SteadySize())
	s.unit.Go(&writer, l.write)
	ls.open[index].Store(l)
	defer ls.open[index].Store(nil)
	_ = l.read()
}
