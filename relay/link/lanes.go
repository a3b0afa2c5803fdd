package link

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	linkpb "maille/proto/link"
	"maille/relay"
	"maille/relay/wire"
)

const (
	// A link uses one lane for every laneRate datagrams per second (190 Mbit/s), up to maxLanes. That takes about a
	// fifth of a core, and stays within quic-go's 20,000 packets in flight up to an RTT of a second.
	laneRate = 20_000
	maxLanes = 8
	// A stream changes lanes only after a pause of flowletGap plus the difference between the lanes' RTTs, so that its
	// packets stay in order. Video pauses for longer than that between frames.
	flowletGap = int64(5 * time.Millisecond)
	// An additional lane is closed when it has not answered probes for laneTimeout although the control connection has.
	laneTimeout = int64(downTimeout + probeInterval)
)

// lanes are the connections that carry a session's media, with the link's own congestion control. The node that dialed
// the session opens them.
//
// Lane 0 carries audio and feedback, and uses the same ports as the control connection. A busy link spreads its video
// over more lanes. Each has a source port of its own if the firewall allows that, and thereby its own NIC queue, ECMP
// path and goroutines. Only the link port takes detours, so such lanes are replaced for the time of one.
//
// The media of a lane that is not open takes lane 0, or else the control connection.
type lanes struct {
	s       *Session
	control *lane
	limit   int // how many lanes both nodes support
	open    [maxLanes]atomic.Pointer[lane]
	inUse   atomic.Int32 // video is spread over the lanes below this index

	taken    [maxLanes]atomic.Bool // a connection has been accepted, or keepOpen is running
	accepted chan acceptedLane     // unbuffered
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

// primary returns where audio and feedback are sent.
func (ls *lanes) primary() *lane {
	if l := ls.open[0].Load(); l != nil {
		return l
	}
	return ls.control
}

// count returns the number of connections over which media is spread.
func (ls *lanes) count() int {
	n := 1
	for i := 1; i < int(ls.inUse.Load()); i++ {
		if ls.usable(i) != nil {
			n++
		}
	}
	return n
}

// route returns the lane for a stream's next packet. It is called only by the bundler.
func (ls *lanes) route(o *outStream, now int64) *lane {
	wanted := 0
	if o.track.Kind() == relay.Video {
		// Fibonacci hashing, because consecutive handles tend to alternate between audio and video.
		wanted = int(o.handle*40503) * int(ls.inUse.Load()) >> 16
	}
	if ls.usable(wanted) == nil {
		wanted = 0
	}
	if wanted != o.lane && now-o.sentAt > flowletGap && now-o.sentAt > flowletGap+ls.skew(o.lane, wanted) {
		o.lane = wanted
	}
	return ls.get(o.lane)
}

// skew returns by how many nanoseconds one lane is slower than another, or 0.
func (ls *lanes) skew(from, to int) int64 {
	rtt := func(index int) time.Duration { return ls.get(index).conn.QUIC().ConnectionStats().SmoothedRTT }
	return int64(max(rtt(from)-rtt(to), 0))
}

// lanesFor returns how many lanes a rate in datagrams per second needs. It gives up a lane only at half of the rate
// that added it.
func lanesFor(rate uint64, current, limit int) int {
	needed, kept := int(rate/laneRate)+1, int(2*rate/laneRate)+1
	return min(max(needed, min(current, kept)), limit)
}

// tune adapts the lanes to the traffic, and probes the additional ones. It runs once per probe interval.
func (ls *lanes) tune() {
	s := ls.s
	inUse := lanesFor(s.rates.sentBytes.perSecond.Load()/wire.MaxDatagram, int(ls.inUse.Load()), ls.limit)
	ls.inUse.Store(int32(inUse))
	if s.dialer {
		// The peer's datagrams are counted rather than its bytes, so this is at least what the peer wants to use.
		for i := range max(inUse, lanesFor(s.rates.received.perSecond.Load(), 0, ls.limit)) {
			if !ls.taken[i].Swap(true) {
				s.unit.Go(&s.wg, func() { ls.keepOpen(i) })
			}
		}
	}
	for i := range ls.open {
		l := ls.open[i].Load()
		if l == nil {
			continue
		}
		l.conn.SetQueueLimit(s.unprocessedLimit() / lanesFor(s.rates.received.perSecond.Load(), 0, ls.limit))
		switch {
		case i == 0:
		case s.dialer && ls.hasWrongPort(l, i):
			_ = l.conn.QUIC().CloseWithError(codeClosed, "the route has changed")
		case ls.control.echoedAt.Load()-l.echoedAt.Load() > laneTimeout:
			_ = l.conn.QUIC().CloseWithError(codeFailed, "no reply to probes")
			s.resetLossStats() // the send rate did not cause that loss
			s.sent.LiftLimit()
		default:
			l.trySend(wire.AppendProbe(newDatagram(), wire.TypeProbe, 0))
		}
	}
}

// hasWrongPort reports whether a lane must be dialed again because a detour has started or ended. After one, the lanes
// change one at a time, because each loses the packets that are in flight.
func (ls *lanes) hasWrongPort(l *lane, index int) bool {
	direct := ls.s.routing.directFor.Load()
	return l.port == ownPort && direct == 0 || l.port == detourPort && direct > int64(index)*int64(time.Second)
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
				if addrPort(a.conn.RemoteAddr()) == addrPort(s.conn.RemoteAddr()) {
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

// keepOpen maintains a lane until the session ends. An additional lane alternates between a new source port and the
// link port, because a firewall may allow only the latter.
func (ls *lanes) keepOpen(index int) {
	s := ls.s
	for failures := 0; s.ctx.Err() == nil; failures++ {
		port := linkPort
		switch {
		case index == 0:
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
	l.port = port
	l.conn.OpenWindow(s.sent.SteadySize())
	s.unit.Go(&writer, l.write)
	ls.open[index].Store(l)
	defer ls.open[index].Store(nil)
	_ = l.read()
}
