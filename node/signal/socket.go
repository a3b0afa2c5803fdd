package signal

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/time/rate"
	"google.golang.org/protobuf/proto"
)

// Socket is the WebSocket of a client. It has limits on what the client may send and leave unread. Two
// goroutines serve it: one writes the queued frames, one sends pings.
type Socket struct {
	ws       *websocket.Conn
	conn     io.Closer // the TCP or TLS connection of ws
	messages *rate.Limiter
	bytes    *rate.Limiter

	// text is true if the client's last frame was JSON. Responses use the same format.
	text atomic.Bool
	// received is true if any bytes arrived since the last unanswered ping.
	received atomic.Bool
	// receiving is true from the first to the last byte of a message.
	receiving atomic.Bool
	// heartbeat returns a message that has no effect but to restart the client's ping timeout; see
	// keepAlive. It is nil for protocols without one, and set before the socket is first used.
	heartbeat func() proto.Message

	wake    chan struct{}   // capacity 1; receives when queue or closing changed
	ctx     context.Context // ends when the writer has closed the WebSocket
	workers sync.WaitGroup  // the two goroutines

	mu      sync.Mutex // guards the fields below
	queue   []frame
	queued  int       // bytes in queue
	sentAt  time.Time // when the last frame was queued; zero before the first
	closing bool
	code    int
	reason  string
}

type frame struct {
	text bool
	b    []byte
}

// Upgrade accepts the WebSocket of a request. After an error it has answered the request.
func Upgrade(w http.ResponseWriter, r *http.Request) (*Socket, error) {
	s := &Socket{
		messages: rate.NewLimiter(messageRate, messageBurst),
		bytes:    rate.NewLimiter(byteRate, byteBurst),
		wake:     make(chan struct{}, 1),
	}
	ws, err := websocket.Accept(hijacker{w, s}, r, &websocket.AcceptOptions{
		// A page of any origin may open a socket: that needs a token in the request, and no
		// cookie counts.
		InsecureSkipVerify: true,
		// Without context takeover the compressors are pooled. With it each socket would hold 1.2 MB.
		CompressionMode:      websocket.CompressionNoContextTakeover,
		CompressionThreshold: largeMessageSize,
	})
	if err != nil {
		return nil, err
	}
	ws.SetReadLimit(MaxMessage) // counts bytes after decompression
	ctx, cancel := context.WithCancel(context.Background())
	s.ws, s.ctx = ws, ctx
	s.workers.Go(func() { defer cancel(); s.write() })
	s.workers.Go(s.ping)
	return s, nil
}

// hijacker gives a Socket access to the connection that package websocket hijacks.
type hijacker struct {
	http.ResponseWriter
	socket *Socket
}

// Hijack is http.Hijacker.
func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, rw, err := http.NewResponseController(h.ResponseWriter).Hijack()
	h.socket.conn = conn
	return watchedConn{conn, h.socket}, rw, err
}

// watchedConn reports progress within a message. Package websocket reports none while it
// fills a buffer or the decompressor's window.
type watchedConn struct {
	net.Conn
	socket *Socket
}

func (c watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.socket.received.Store(true)
		if c.socket.receiving.Load() {
			c.socket.keepAlive()
		}
	}
	return n, err
}

// keepAlive sends a heartbeat if nothing was sent for heartbeatInterval. Pings and pongs queue up
// behind a large message, and the client's ping timeout is short so that it detects a dead node
// quickly. So the node restarts that timeout while a message is still arriving, and before it sends a
// large one. A link that delivers nothing gets no heartbeats. Nor is a heartbeat ever the first
// message, which must answer the join.
func (s *Socket) keepAlive() {
	s.mu.Lock()
	due := !s.sentAt.IsZero() && time.Since(s.sentAt) >= heartbeatInterval
	s.mu.Unlock()
	if due && s.heartbeat != nil {
		_ = s.Send(s.heartbeat()) // the reader notices a closed socket
	}
}

// readBuffers are shared by all sockets, so that an idle one holds none.
var readBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// Receive reads the next message. It closes the socket if the frame holds something else.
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
	if err := errors.Join(s.messages.Wait(ctx), s.bytes.WaitN(ctx, len(b))); err != nil {
		return err
	}
	if err := decode(text, b, m); err != nil {
		s.Close(CloseBadMessage, "frame holds no "+string(m.ProtoReflect().Descriptor().Name()))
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

// Send queues a message and never blocks. A client that leaves too much unread is disconnected.
func (s *Socket) Send(m proto.Message) error {
	text := s.text.Load()
	b, err := encode(text, m)
	if err != nil {
		return err
	}
	return s.enqueue(frame{text, b})
}

// enqueue passes a frame to the writer. Several sockets may share the bytes of a frame.
func (s *Socket) enqueue(f frame) error {
	if len(f.b) >= largeMessageSize {
		s.keepAlive()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return ErrClosed
	}
	if len(s.queue) == maxQueue || len(s.queue) > 0 && s.queued+len(f.b) > maxQueueBytes {
		s.queue, s.queued = nil, 0
		s.close(CloseTooSlow, "too much was left unread")
		return ErrSlow
	}
	s.queue = append(s.queue, f)
	s.queued += len(f.b)
	s.sentAt = time.Now()
	s.wakeWriter()
	return nil
}

// Close closes the socket after the queued messages are sent, and does not wait for that. Only the first call has an
// effect.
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
	// A control frame has at most 125 bytes, two of which hold the code (RFC 6455, 5.5).
	s.closing, s.code, s.reason = true, code, strings.ToValidUTF8(reason[:min(len(reason), 120)], "")
	s.wakeWriter()
}

func (s *Socket) wakeWriter() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// write sends queued frames. It returns when Close was called and the queue is empty, or when
// a write fails.
func (s *Socket) write() {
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
			if !s.send(f) {
				s.Close(CloseTooSlow, "write failed")
				_ = s.ws.CloseNow()
				return
			}
		}
	}
}

// closeWebSocket sends a close frame and waits for the client's. If the client has sent only a
// part of a frame, package websocket waits for the rest without limit; after closeTimeout this
// method closes the connection instead.
func (s *Socket) closeWebSocket() {
	timer := time.AfterFunc(closeTimeout, func() { _ = s.conn.Close() })
	defer timer.Stop()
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

func (s *Socket) send(f frame) bool {
	kind := websocket.MessageBinary
	if f.text {
		kind = websocket.MessageText
	}
	ctx, cancel := context.WithTimeout(context.Background(), writeTimeout+time.Duration(len(f.b))*time.Second/minWriteRate)
	defer cancel()
	return s.ws.Write(ctx, kind, f.b) == nil
}

// ping sends pings, so that NATs and proxies keep the connection, and closes the socket of a
// client that vanished.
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
			continue // the client cannot answer in the middle of a frame, and some give up trying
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
			s.Close(CloseInterrupted, "no answer to pings")
			return
		}
	}
}

// Finish calls Close and waits until the queue is sent and the socket closed.
func (s *Socket) Finish(code int, reason string) {
	s.Close(code, reason)
	s.workers.Wait()
}
