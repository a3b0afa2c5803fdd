package link

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"maille/relay"
	"maille/relay/link/fec"
	"maille/relay/link/quicio"
	"maille/relay/wire"
)

// lane sends and receives datagrams on one QUIC connection. Parity, tail loss probes and split packets stay within a
// lane, because datagrams on different lanes can overtake each other.
type lane struct {
	s        *Session
	conn     datagramConn
	queue    chan []byte
	index    uint8 // in lanes.open; also 0 for the control connection
	port     portKind
	echoedAt atomic.Int64 // when the peer last answered a probe on this lane

	// The fields below are accessed only by the bundler.
	encoder  *fec.Encoder // allocated on first use
	tails    tailProbes
	lastSize int // of the last datagram, in bytes

	// The fields below are accessed only by the goroutine that reads the lane.
	decoder   *fec.Decoder // allocated on first use
	joiner    wire.Joiner
	newestSeq uint16
	newestAt  int64 // when that datagram arrived
}

// datagramConn is a *quicio.Conn, except in tests without a network.
type datagramConn interface {
	QUIC() *quic.Conn
	Receive(previous []quicio.Datagram) ([]quicio.Datagram, error)
	SetQueueLimit(datagrams int)
	OpenWindow(size int)
	WindowOpen() bool
	DatagramSize() int
	Duplicates() uint64
	LastSent() quicio.Stamp
	ArrivalOf(packet uint64) (at int64, ok bool)
}

const (
	// laneQueueSize limits the datagrams that wait for QUIC to accept them. Video may fill half of the queue, which is
	// about a millisecond of work. Audio may fill three quarters, and the rest is for probes and feedback.
	laneQueueSize = 256
	// While QUIC's congestion window limits a lane, its queue drains slowly, and audio cannot overtake what is in it.
	minLaneQueueSize = 16
	// Under a rate limit, the queue holds limitedQueueTime seconds, because it leaves in one burst after a stall.
	limitedQueueTime = .008
	// roomPollInterval is how often the bundler checks whether a full lane has room again.
	roomPollInterval = int64(time.Millisecond)
)

var datagrams = sync.Pool{New: func() any { return new([wire.MaxDatagram]byte) }}

// newDatagram returns an empty pooled buffer that is large enough for one datagram.
func newDatagram() []byte { return datagrams.Get().(*[wire.MaxDatagram]byte)[:0] }

func freeDatagram(b []byte) { datagrams.Put((*[wire.MaxDatagram]byte)(b[:wire.MaxDatagram])) }

func newLane(s *Session, conn *quic.Conn) *lane {
	l := &lane{s: s, conn: quicio.Attach(conn), queue: make(chan []byte, laneQueueSize)}
	l.echoedAt.Store(relay.Now())
	return l
}

// trySend sends a datagram allocated by newDatagram without blocking. If the queue is full, it drops the datagram and
// returns false.
func (l *lane) trySend(b []byte) bool {
	select {
	case l.queue <- b:
		return true
	default:
		freeDatagram(b)
		return false
	}
}

func (l *lane) acceptsVideo() bool { return len(l.queue) < l.queueSize()/2 }
func (l *lane) acceptsAudio() bool { return len(l.queue) < l.queueSize()*3/4 }

func (l *lane) queueSize() int {
	switch limit := l.s.sent.RateCap(); {
	case !l.conn.WindowOpen():
		return minLaneQueueSize
	case limit > 0:
		return min(max(int(limit*limitedQueueTime/wire.MaxDatagram), minLaneQueueSize), laneQueueSize)
	}
	return laneQueueSize
}

// write passes datagrams to QUIC, which copies them, until the connection closes. SendDatagram blocks while quic-go's
// own 32-entry queue is full, which neither the bundler nor the maintain goroutine can afford.
func (l *lane) write() {
	conn := l.conn.QUIC()
	for done := conn.Context().Done(); ; {
		select {
		case <-done:
			return
		case b := <-l.queue:
			l.writeOne(conn, b)
		}
		for range len(l.queue) { // a select for each datagram would cost more
			l.writeOne(conn, <-l.queue)
		}
	}
}

func (l *lane) writeOne(conn *quic.Conn, b []byte) {
	err := conn.SendDatagram(b)
	freeDatagram(b)
	if err != nil {
		l.s.counters.drops.Add(relay.DropSend)
	}
}

// read processes datagrams until the connection closes, and returns the close error.
func (l *lane) read() (err error) {
	defer l.joiner.Reset()
	var batch []quicio.Datagram
	for {
		batch, err = l.conn.Receive(batch)
		if err != nil {
			return err
		}
		for _, d := range batch {
			l.receive(d.B, d.At, relay.Now())
		}
	}
}
