package link

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"maille/relay"
	"maille/relay/fifo"
	"maille/relay/link/path"
	"maille/relay/wire"
)

// datagramFrames sends datagrams as DATAGRAM frames on a QUIC connection. The control connection always carries
// probes, and also audio and feedback when direct datagrams are unavailable. For video, see videoConnection.
type datagramFrames struct {
	s     *Session
	conn  *quic.Conn
	queue chan []byte
	// accepted is the total size in bytes of all datagrams added to queue.
	accepted atomic.Int64

	// The fields below are accessed only by the bundler.
	backlog backlog
}

const (
	// framesQueueSize limits the datagrams queued for the goroutine that passes them to QUIC. The queue stays short
	// unless quic-go's own 32-entry queue is full and blocks that goroutine.
	framesQueueSize = 64
	// More media is passed to QUIC while its backlog is below backlogBytes, or below what the congestion window can
	// send in backlogTime seconds. The window only grows if it is kept full, but audio cannot overtake packets that are
	// already queued inside QUIC.
	backlogBytes = 2 * path.FullPacket
	backlogTime  = .005
	// lossyBacklogBytes replaces backlogBytes while loss keeps the window so small that one packet can take 30 ms.
	lossyBacklogBytes = path.FullPacket / 2
	// framesPollInterval is how often a blocked bundler checks whether QUIC can accept more data.
	framesPollInterval = int64(1e6)
)

var datagrams = sync.Pool{New: func() any { return new([wire.MaxDatagram]byte) }}

// newDatagram returns an empty pooled buffer that is large enough for one datagram.
func newDatagram() []byte { return datagrams.Get().(*[wire.MaxDatagram]byte)[:0] }

func freeDatagram(b []byte) { datagrams.Put((*[wire.MaxDatagram]byte)(b[:wire.MaxDatagram])) }

func (f *datagramFrames) init(s *Session, conn *quic.Conn) {
	f.s, f.conn, f.queue = s, conn, make(chan []byte, framesQueueSize)
}

// trySend sends a datagram allocated by newDatagram without blocking. If the queue is full, it drops the datagram and
// returns false.
func (f *datagramFrames) trySend(b []byte) bool {
	n := int64(len(b))
	f.accepted.Add(n) // before QUIC can count the datagram as sent, or backlog would record a false minimum
	select {
	case f.queue <- b:
		return true
	default:
		f.accepted.Add(-n)
		freeDatagram(b)
		return false
	}
}

// write passes datagrams to QUIC, which copies them, until the session ends. SendDatagram blocks
// while QUIC's queue is full because the congestion window is used up.
func (f *datagramFrames) write() {
	for {
		select {
		case <-f.conn.Context().Done():
			return
		case b := <-f.queue:
			err := f.conn.SendDatagram(b)
			freeDatagram(b)
			if err != nil {
				f.s.counters.drops.Add(relay.DropSend)
			}
		}
	}
}

// hasRoom reports whether QUIC could send another media datagram without much delay.
func (f *datagramFrames) hasRoom(now int64) bool {
	if len(f.queue) >= framesQueueSize/4 {
		return false
	}
	window := f.poll(&f.backlog, now)
	allowed := float64(backlogBytes)
	if f.s.shedding.lossyWindow.Load() {
		allowed = lossyBacklogBytes
	}
	return float64(f.backlog.waiting) <= max(allowed, window.Rate()*backlogTime)
}

// holds reports whether a datagram's delay would reflect QUIC's backlog rather than the path. NewReno keeps a backlog
// while it fills a deep buffer, so the delay does count once the RTT has risen.
func (f *datagramFrames) holds() bool { return f.backlog.waiting > 0 && !f.window().Queueing() }

// minPacketOverhead is the least that QUIC adds to a packet: path.Overhead with a one-byte packet number.
const minPacketOverhead = path.Overhead - 1

// poll updates a backlog estimate and returns the congestion window.
func (f *datagramFrames) poll(g *backlog, now int64) path.WindowSample {
	st := f.conn.ConnectionStats()
	g.poll(f.accepted.Load(), int64(st.BytesSent)-int64(st.PacketsSent)*minPacketOverhead, now)
	return windowOf(&st)
}

func (f *datagramFrames) window() path.WindowSample {
	st := f.conn.ConnectionStats()
	return windowOf(&st)
}

func windowOf(st *quic.ConnectionStats) path.WindowSample {
	return path.WindowSample{
		Size: st.CongestionWindow, PacketSize: smallPacket, Sent: st.PacketsSent, Lost: st.PacketsLost, RTT: st.SmoothedRTT, MinRTT: st.MinRTT,
	}
}

// boundQueue keeps the bandwidth estimator from mistaking a wait for the congestion window for a queue on the path.
// QUIC's RTT does not include that wait.
func (s *Session) boundQueue(now int64) {
	control, video := s.conn.ConnectionStats(), s.videoFrames().conn.ConnectionStats()
	s.sent.NoteQueueBound(now, max(control.LatestRTT-control.MinRTT, video.LatestRTT-video.MinRTT))
}

// acceptsAudio reports whether an audio packet can be sent now. Audio is not subject to hasRoom, but part of the queue
// is reserved for probes and feedback.
func (f *datagramFrames) acceptsAudio() bool { return len(f.queue) < framesQueueSize/2 }

// backlog estimates how many bytes QUIC has accepted but not yet sent. QUIC's sent counter includes its own frames, so
// the difference between the two counters drifts. The recent minimum of that difference is taken to represent an empty
// queue.
type backlog struct {
	started bool
	minDiff [2]int64 // minimum differences in the current and previous backlogWindow
	since   int64
	waiting int64
}

// backlogWindow limits how long a datagram that QUIC has dropped is still counted as queued.
const backlogWindow = int64(10e9)

// poll updates the estimate from the total bytes that QUIC has accepted and sent on the connection.
func (g *backlog) poll(accepted, sent, now int64) {
	diff := accepted - sent
	switch {
	case !g.started:
		*g = backlog{started: true, minDiff: [2]int64{diff, diff}, since: now}
	case now-g.since > backlogWindow:
		g.since, g.minDiff = now, [2]int64{diff, g.minDiff[0]}
	}
	g.minDiff[0] = min(g.minDiff[0], diff)
	g.waiting = diff - min(g.minDiff[0], g.minDiff[1])
}

// quic-go queues 128 received datagrams and silently drops any more. Bursts can be larger than that, for example when
// several keyframes start together, and forwarding a single datagram to a large room is slow. The reader therefore
// drains quic-go's queue into its own after processing each datagram.

// read processes DATAGRAM frames until the connection closes, and returns the close error.
func (f *datagramFrames) read() error {
	conn := f.conn
	var waiting fifo.Queue[[]byte]
	var once noWait
	for {
		b, err := conn.ReceiveDatagram(conn.Context())
		if err != nil {
			return err
		}
		for b != nil {
			now := relay.Now()
			if wire.TypeOf(b) == wire.TypeReport && !f.s.isDirect() {
				f.s.boundQueue(now)
			}
			f.s.receive(b, now, now, false)
			for waiting.Len() < f.s.unprocessedLimit() {
				once.checked = false
				next, err := conn.ReceiveDatagram(&once)
				if err != nil {
					break // queue empty, or connection closed (handled by the outer loop)
				}
				waiting.Push(next)
			}
			b = nil
			if waiting.Len() > 0 {
				b = waiting.Pop()
			}
		}
	}
}

// noWait is a context that makes ReceiveDatagram non-blocking. ReceiveDatagram checks its context once before looking
// at the queue, and again if the queue is empty. noWait reports that it is done only on the second check.
type noWait struct{ checked bool }

var (
	errNoDatagram = errors.New("link: no datagram available")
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

// receive processes DATAGRAM frames on the session's connection and ends the session when the connection closes.
func (f *datagramFrames) receive() { f.s.fail(f.read()) }
