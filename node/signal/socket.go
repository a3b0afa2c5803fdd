package signal

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"maille/node/limits/valuelimit"
	"maille/node/util/pause"
	"maille/relay/fault"
	"maille/relay/leaky"
)

// Socket is a client's WebSocket. It limits what the client may send and leave unread. It runs two goroutines: one
// writes queued frames and the other sends pings.
type Socket struct {
	ws       *websocket.Conn
	conn     io.Closer // the TCP or TLS connection underlying ws
	unit     *fault.Unit
	messages leaky.Limiter
	bytes    leaky.Limiter

	// text is true if the client's last frame was JSON. Responses use the same format.
	text atomic.Bool
	// received is true if any bytes arrived since the last unanswered ping.
	received atomic.Bool
	// receiving is true while a message is partially received.
	receiving atomic.Bool
	// noCloseFrame makes Close end the connection without a closing handshake; see quirks.IgnoresCloseFrame.
	noCloseFrame atomic.Bool
	// heartbeat returns a message whose only effect is to reset the client's ping timeout; see keepAlive. It is nil for
	// protocols that have no such message, and is set before the socket is first used.
	heartbeat func() proto.Message

	wake    chan struct{}   // capacity 1; signals a change to queue or closing
	ctx     context.Context // cancelled when the writer has closed the WebSocket
	workers sync.WaitGroup  // the writer and ping goroutines

	mu      sync.Mutex // guards the fields below
	queue   []frame
	queued  int       // bytes in queue
	sentAt  time.Time // when the last frame was queued; zero until then
	closing bool
	code    int
	reason  string
}

type frame struct {
	text bool
	b    []byte
}

// Accept upgrades a request to a WebSocket. If it returns an error, it has already written the HTTP response. A panic
// in one of the socket's goroutines closes the socket, and is counted under kind.
func Accept(w http.ResponseWriter, r *http.Request, faults *fault.Monitor, kind fault.Kind) (*Socket, error) {
	s := &Socket{
		messages: leaky.Limiter{Rate: messageRate, Burst: messageBurst},
		bytes:    leaky.Limiter{Rate: byteRate, Burst: byteBurst},
		wake:     make(chan struct{}, 1),
	}
	ws, err := websocket.Accept(hijacker{w, s}, r, &websocket.AcceptOptions{
		// Allow any origin. This is safe because authentication uses a token in the request, never a cookie.
		InsecureSkipVerify: true,
		// Without context takeover, compressors are pooled. With it, each socket would hold on to 1.2 MB.
		CompressionMode:      websocket.CompressionNoContextTakeover,
		CompressionThreshold: largeMessageSize,
	})
	if err != nil {
		return nil, err
	}
	ws.SetReadLimit(MaxMessage) // counts bytes after decompression
	ctx, cancel := context.WithCancel(context.Background())
	s.ws, s.ctx = ws, ctx
	s.unit = faults.Unit(kind, func(error) { s.Close(CloseInternal, "internal error") }, "remote", r.RemoteAddr)
	s.unit.Go(&s.workers, func() {
		defer cancel()
		if s.unit.Do(s.write) != nil {
			_ = s.conn.Close() // no goroutine is left to send a close frame
		}
	})
	s.unit.Go(&s.workers, s.ping)
	return s, nil
}

// hijacker gives a Socket access to the connection that package websocket hijacks.
type hijacker struct {
	http.ResponseWriter
	socket *Socket
}

// Hijack implements http.Hijacker.
func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, rw, err := http.NewResponseController(h.ResponseWriter).Hijack()
	h.socket.conn = conn
	return watchedConn{conn, h.socket}, rw, err
}

// watchedConn detects read progress within a message. Package websocket does not report any while it fills a buffer or
// the decompressor's window.
type watchedConn struct {
	net.Conn
	socket *Socket
}

func (c watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.socket.received.Store(true)
		if c.socket.receiving.Load() {
			c.socket.keepAlive(0)
		}
	}
	return n, err
}

// keepAlive sends a heartbeat if nothing has been sent for heartbeatInterval. Pings and pongs queue up behind a large
// message, and the client's ping timeout is short so that it detects a dead node quickly. The node therefore resets
// that timeout while a message is still arriving, and before sending a large one. A connection that delivers no data
// gets no heartbeats. A heartbeat is also never the first message, which must be the response to the join.
func (s *Socket) keepAlive(delay time.Duration) {
	s.mu.Lock()
	due := !s.sentAt.IsZero() && time.Since(s.sentAt) >= heartbeatInterval
	s.mu.Unlock()
	if due && s.heartbeat != nil {
		_ = s.sendAfter(s.heartbeat(), delay) // if the socket is closed, the reader will notice
	}
}

// readBuffers is shared by all sockets, so that an idle socket holds no buffer.
var readBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// Receive reads the next message into m. It closes the socket if the frame cannot be decoded.
func (s *Socket) Receive(ctx context.Context, m proto.Message) error {
	kind, r, err := s.ws.Reader(ctx)
	if err != nil {
		return readError(err)
	}
	buffer := readBuffers.Get().(*bytes.Buffer)
	defer readBuffers.Put(buffer)
	buffer.Reset()
	s.receiving.Store(true)
	_, err = buffer.ReadFrom(r)
	s.receiving.Store(false)
	if err != nil {
		return readError(err)
	}
	b, text := buffer.Bytes(), kind == websocket.MessageText
	s.text.Store(text)
	values := countValues(text, b, m)
	if values > valuelimit.Max {
		s.Close(CloseTooBig, fmt.Sprintf("the message has more than %d fields and list elements", valuelimit.Max))
		return ErrTooBig
	}
	cost := max(len(b), values*valueCost)
	if now := time.Now(); !pause.For(ctx, max(s.messages.Reserve(1, now), s.bytes.Reserve(cost, now))) {
		return ctx.Err()
	}
	if err := decode(text, b, m); err != nil {
		s.Close(CloseBadMessage, "frame is not a valid "+string(m.ProtoReflect().Descriptor().Name()))
		return err
	}
	return nil
}

func readError(err error) error {
	if ce, ok := errors.AsType[websocket.CloseError](err); ok {
		return &Closed{Code: int(ce.Code), Reason: ce.Reason}
	}
	if errors.Is(err, websocket.ErrMessageTooBig) {
		return ErrTooBig
	}
	return err
}

// Send queues a message and never blocks. If the send queue overflows, the client is disconnected.
func (s *Socket) Send(m proto.Message) error { return s.sendAfter(m, 0) }

func (s *Socket) sendAfter(m proto.Message, delay time.Duration) error {
	text := s.text.Load()
	b, err := encode(text, m)
	if err != nil {
		return err
	}
	return s.enqueue(frame{text, b}, delay)
}

// enqueue passes a frame to the writer, and wakes it after delay. Several sockets may share the bytes of a frame.
func (s *Socket) enqueue(f frame, delay time.Duration) error {
	if len(f.b) >= largeMessageSize {
		s.keepAlive(delay)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return ErrClosed
	}
	if len(s.queue) == maxQueue || len(s.queue) > 0 && s.queued+len(f.b) > maxQueueBytes {
		s.queue, s.queued = nil, 0
		s.close(CloseTooSlow, "the client is reading too slowly")
		return ErrSlow
	}
	s.queue = append(s.queue, f)
	s.queued += len(f.b)
	s.sentAt = time.Now()
	if delay > 0 {
		s.unit.AfterFunc(delay, s.wakeWriter)
	} else {
		s.wakeWriter()
	}
	return nil
}

// Close closes the socket once the queued messages have been sent, without waiting. Only the first call has an effect.
func (s *Socket) Close(code int, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.close(code, reason)
}

func (s *Socket) close(code int, reason string) {
	if s.closing {
		return
	}
	if code == int(websocket.StatusNormalClosure) {
		code = CloseSessionEnded
	}
	// A control frame's payload is at most 125 bytes, including two for the code (RFC 6455, 5.5).
	s.closing, s.code, s.reason = true, code, strings.ToValidUTF8(reason[:min(len(reason), 120)], "")
	s.wakeWriter()
}

func (s *Socket) wakeWriter() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// write sends queued frames. It returns once Close has been called and the queue is empty, or when a write fails.
func (s *Socket) write() {
	// One timer serves all writes. A context for each would cost a quarter of the write.
	timeout := s.unit.AfterFunc(writeTimeout, func() { _ = s.conn.Close() })
	timeout.Stop()
	for range s.wake {
		for {
			f, ok, closing := s.next()
			if closing {
				s.closeWebSocket()
				return
			}
			if !ok {
				break
			}
			if !s.send(f, timeout) {
				s.Close(CloseTooSlow, "write failed")
				_ = s.ws.CloseNow()
				return
			}
		}
	}
}

// closeWebSocket sends a close frame and waits for the client's. If the client has sent a partial frame, package
// websocket would wait for the remainder forever, so the connection is closed after closeTimeout.
func (s *Socket) closeWebSocket() {
	timer := s.unit.AfterFunc(closeTimeout, func() { _ = s.conn.Close() })
	defer timer.Stop()
	if s.noCloseFrame.Load() {
		_ = s.ws.CloseNow()
		return
	}
	_ = s.ws.Close(websocket.StatusCode(s.code), s.reason)
}

// next takes the oldest frame from the queue. closing is true when the queue is empty and
// Close was called; code and reason do not change after that.
func (s *Socket) next() (f frame, ok, closing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		return frame{}, false, s.closing
	}
	f, s.queue = s.queue[0], s.queue[1:]
	s.queued -= len(f.b)
	return f, true, false
}

func (s *Socket) send(f frame, timeout *time.Timer) bool {
	kind := websocket.MessageBinary
	if f.text {
		kind = websocket.MessageText
	}
	timeout.Reset(writeTimeout + time.Duration(len(f.b))*time.Second/minWriteRate)
	defer timeout.Stop()
	return s.ws.Write(context.Background(), kind, f.b) == nil
}

// ping sends pings to keep NAT mappings and proxy connections alive, and closes the socket if the client stops
// responding.
func (s *Socket) ping() {
	ticker := time.NewTicker(pingInterval)
	defer ticker.Stop()
	for missed := 0; ; {
		select {
		case <-s.ctx.Done():
			return
		case <-ticker.C:
		}
		if s.receiving.Load() && s.received.Swap(false) {
			missed = 0
			continue // skip the ping: a client cannot send a pong mid-frame, and some fail if they try
		}
		ctx, cancel := context.WithTimeout(context.Background(), pingInterval/2)
		err := s.ws.Ping(ctx)
		cancel()
		if err == nil || s.received.Swap(false) {
			missed = 0
			continue
		}
		if missed++; missed == maxMissedPings {
			_ = s.ws.CloseNow()
			s.Close(CloseInterrupted, "ping timeout")
			return
		}
	}
}

// Finish calls Close and waits until the queue has been flushed and the socket is closed.
func (s *Socket) Finish(code int, reason string) {
	s.Close(code, reason)
	s.workers.Wait()
}
