package quicio

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/qlog"
	"github.com/quic-go/quic-go/qlogwriter"

	"maille/relay"
)

const (
	// MinPacketSize is the size in bytes that every path must carry for QUIC (RFC 9000 section 14).
	MinPacketSize = 1200
	// SmallDatagramSize is the largest datagram that quic-go accepts by itself at that size. It reserves 37 bytes,
	// enough for the longest connection ID.
	SmallDatagramSize = MinPacketSize - 37
	// packetOverhead is the most that a packet adds to a datagram: header byte, connection ID, packet number, frame
	// type and tag.
	packetOverhead = 1 + connectionIDSize + 4 + 1 + 16
	// maxDatagramSize is the largest size that OpenWindow accepts.
	maxDatagramSize = 1400
	// packetsPerACK replaces QUIC's usual 2 while the window is open, because no congestion control needs them then
	// (RFC 9000 section 13.2.2). An ACK also goes with any other packet, and after 25 ms of silence.
	packetsPerACK = 32
	// defaultQueueLimit applies until SetQueueLimit is called.
	defaultQueueLimit = 2048
)

// Datagram is the content of a received DATAGRAM frame.
type Datagram struct {
	B  []byte
	At int64 // when the kernel received it, on the relay.Now clock
}

// Conn is a QUIC connection as a carrier of datagrams.
type Conn struct {
	socket *Socket
	quic   atomic.Pointer[quic.Conn] // nil until Attach
	inbox  inbox

	// wantedSize is the argument of OpenWindow, and size is the value in effect. Both are 0 while quic-go's own
	// congestion control and limits apply.
	wantedSize, size atomic.Int32
	queueLimit       atomic.Int32
	duplicates       atomic.Uint64

	mu       sync.Mutex // guards received
	received []Datagram
	ready    chan struct{} // capacity 1; signals that received is not empty

	// The fields below are accessed only by the connection's goroutine.
	internals  *internals
	failed     bool // the internals are not as expected
	sinceACK   int  // received packets
	window     replayWindow
	history    *history
	noHistory  bool // like failed
	collecting bool // a packet has been received since Attach

	once noWait // accessed only by collect
}

// Trace is the quic.Config.Tracer for all connections on the socket.
func (s *Socket) Trace(context.Context, bool, quic.ConnectionID) qlogwriter.Trace {
	c := &Conn{socket: s, ready: make(chan struct{}, 1)}
	c.inbox.room = make(chan struct{}, 1)
	c.queueLimit.Store(defaultQueueLimit)
	return tracer{c}
}

// Attach starts to receive the datagrams of a connection whose tracer is Socket.Trace.
func Attach(conn *quic.Conn) *Conn {
	c := conn.QlogTrace().(tracer).c
	c.collect(conn, math.MaxInt, relay.Now(), true) // the connection's goroutine takes over with the next line
	c.quic.Store(conn)
	return c
}

// QUIC returns the connection.
func (c *Conn) QUIC() *quic.Conn { return c.quic.Load() }

// OpenWindow turns off quic-go's congestion control from the next packet on, and allows datagrams of up to size bytes.
// The caller must then limit its own rate (RFC 8085 section 3.1). It may call OpenWindow again to change the size.
//
// If the program was built with a quic-go that does not allow this, the connection is unchanged and Socket.Err tells
// why.
func (c *Conn) OpenWindow(size int) { c.wantedSize.Store(int32(min(size, maxDatagramSize))) }

// WindowOpen reports whether OpenWindow has taken effect.
func (c *Conn) WindowOpen() bool { return c.size.Load() != 0 }

// DatagramSize returns the size of the largest datagram that can be sent.
func (c *Conn) DatagramSize() int {
	if size := c.size.Load(); size != 0 {
		return int(size)
	}
	return SmallDatagramSize
}

// SetQueueLimit limits the datagrams that wait for Receive. Further ones are dropped.
func (c *Conn) SetQueueLimit(datagrams int) { c.queueLimit.Store(int32(datagrams)) }

// Receive waits for datagrams and returns all that have arrived, or the error with which the connection has closed. It
// takes over the memory of the previous result. Only one goroutine may call it.
func (c *Conn) Receive(previous []Datagram) ([]Datagram, error) {
	clear(previous)
	for ctx := c.QUIC().Context(); ; {
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-c.ready:
		}
		c.mu.Lock()
		previous, c.received = c.received, previous[:0]
		c.mu.Unlock()
		if len(previous) > 0 {
			return previous, nil
		}
	}
}

// collect takes up to limit datagrams from quic-go's queue. It runs after each packet, so that the queue cannot
// overflow.
func (c *Conn) collect(conn *quic.Conn, limit int, at int64, deliver bool) {
	for range limit {
		c.once.checked = false
		b, err := conn.ReceiveDatagram(&c.once)
		if err != nil {
			return
		}
		if !deliver {
			continue
		}
		c.mu.Lock()
		waiting := len(c.received)
		if waiting < int(c.queueLimit.Load()) {
			c.received = append(c.received, Datagram{b, at})
		}
		c.mu.Unlock()
		if waiting == 0 {
			signal(c.ready)
		}
	}
}

// waitingDatagrams returns how many datagrams a packet has left in quic-go's queue, because finding that queue empty
// costs more than taking a datagram. The first time, it also holds those that arrived during Attach.
func (c *Conn) waitingDatagrams(frames []qlog.Frame) (n int) {
	if !c.collecting {
		c.collecting = true
		return math.MaxInt
	}
	for _, f := range frames {
		if _, ok := f.Frame.(*qlog.DatagramFrame); ok {
			n++
		}
	}
	return n
}

// override runs after each packet, which includes the first one on a new path.
func (c *Conn) override() {
	size := c.wantedSize.Load()
	if size == 0 || c.failed {
		return
	}
	var err error
	if c.internals == nil {
		c.internals, err = findInternals(c.socket.inspect(c.QUIC()))
	}
	if err == nil {
		// quic-go combines small datagrams into one packet, so the packet size must fall with the datagram size.
		err = c.internals.override(int(size)+packetOverhead, maxDatagramSize)
	}
	if err != nil {
		c.failed, size = true, 0
		c.socket.noWindow.set(err)
	}
	c.size.Store(size)
}

// tracer keeps the methods of qlogwriter.Trace and qlogwriter.Recorder out of Conn's API.
type tracer struct{ c *Conn }

func (t tracer) AddProducer() qlogwriter.Recorder { return t }

// RecordEvent is called on several goroutines, but sent and received packets only on that of the connection.
func (t tracer) RecordEvent(event qlogwriter.Event) {
	c := t.c
	switch e := event.(type) {
	case qlog.PacketSent:
		for _, f := range e.Frames {
			switch f := f.Frame.(type) {
			case *qlog.NewConnectionIDFrame:
				c.socket.route(f.ConnectionID, &c.inbox)
			case *qlog.AckFrame:
				c.sinceACK = 0
			}
		}
		if e.Header.PacketType == qlog.PacketType1RTT {
			c.override()
		}
	case qlog.PacketReceived:
		if e.Header.PacketType != qlog.PacketType1RTT {
			return
		}
		at, known := c.inbox.take(e.Raw.Length)
		if !known {
			at = relay.Now()
			c.socket.route(e.Header.DestConnectionID, &c.inbox) // the ID from the handshake
		}
		isNew := c.admit(int64(e.Header.PacketNumber), at)
		if conn := c.QUIC(); conn != nil {
			c.collect(conn, c.waitingDatagrams(e.Frames), at, isNew)
		}
		c.override()
		c.sinceACK++
		if c.WindowOpen() && c.sinceACK < packetsPerACK {
			c.internals.deferACK()
		}
	case qlog.PacketDropped:
		if e.Header.PacketType == qlog.PacketType1RTT {
			c.inbox.take(e.Raw.Length)
		}
		if e.Trigger == qlog.PacketDropDuplicate {
			c.duplicates.Add(1)
		}
	}
}

func (t tracer) Close() error {
	t.c.socket.unroute(&t.c.inbox)
	return nil
}

// noWait is a context that makes ReceiveDatagram non-blocking. ReceiveDatagram checks its context once before looking
// at the queue, and again if the queue is empty. noWait reports that it is done only on the second check.
type noWait struct{ checked bool }

var (
	errNoDatagram = errors.New("quicio: no datagram available")
	closedChannel = func() chan struct{} { c := make(chan struct{}); close(c); return c }()
)

func (*noWait) Deadline() (at time.Time, ok bool) { return at, false }
func (*noWait) Done() <-chan struct{}             { return closedChannel }
func (*noWait) Value(any) any                     { return nil }

func (a *noWait) Err() error {
	if !a.checked {
		a.checked = true
		return nil
	}
	return errNoDatagram
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
