package link

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"maille/relay"

	linkpb "maille/proto/link"
)

// channels holds the ordered channels of both directions.
type channels struct {
	s *Session

	mu     sync.Mutex // guards the fields below
	out    map[string]*channel
	in     map[string]chan struct{} // closed once the newest stream with that name has been read to EOF
	bytes  int                      // bytes queued or being written, across all channels
	closed bool                     // prevents new writers from starting
	// freed is closed when a batch has been written or a channel has been closed. It is nil unless SendWait is blocked.
	freed chan struct{}
}

const (
	// channelIdleTimeout is how long a channel may be idle before its QUIC stream is closed; the next message opens a
	// new one. This frees the streams of rooms that have closed. Active rooms send a message every few seconds.
	channelIdleTimeout = int64(time.Minute)
	// A channel used with Offer queues at most offerBytes bytes and offerQueue messages.
	offerBytes = 256 << 10
	offerQueue = 1024
	// waitWindowSize is the number of bytes that SendWait queues on a channel. It only has to keep the channel's writer
	// busy: data in flight is held by QUIC and does not count.
	waitWindowSize = 256 << 10
	// reserveSize is the part of channelsBytes that is reserved for channels with less than waitWindowSize queued, so
	// that flooded channels do not block the others.
	reserveSize = channelsBytes / 4
)

// channel is one ordered channel to the peer. Its first message opens the QUIC stream.
type channel struct {
	name         string
	stream       *quic.SendStream // accessed only by the channel's writer
	pending      [][]byte
	bytes        int  // bytes queued or being written
	pendingBytes int  // total size of pending
	writing      bool // writePending is running
	lastUsed     int64
}

// Send queues a message on a named channel. It never blocks and takes ownership of msg. Within a session, the messages
// on a channel are delivered in order and exactly once. A new session starts with empty channels, so callers should
// send snapshots when Handler.Up is called.
//
// Send refuses the message with ErrFull if the peer has left 8 MB or 4,096 messages unread on the channel, or if the
// session's budget for all channels is used up. The session stays up and later messages may be accepted, so the caller
// must retry or resynchronize with the peer.
func (s *Session) Send(name string, msg []byte) error {
	cs := &s.channels
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c, err := cs.use(name, len(msg), maxMessage)
	if err == nil && !cs.fits(c, len(msg)) {
		err = ErrFull
	}
	switch {
	case err == nil:
		cs.enqueue(c, msg)
	case errors.Is(err, ErrFull):
		s.counters.channelFull.Add(1)
	}
	return err
}

// SendWait is Send for bulk transfers. It blocks until the message fits into the channel's window of 256 kB, or until
// the channel is empty if the message is larger than that. A nil error means that the message is queued, not that it has
// arrived. SendWait returns ErrClosed when the session ends, and ctx.Err() when ctx is done.
func (s *Session) SendWait(ctx context.Context, name string, msg []byte) error {
	for ctx.Err() == nil {
		freed, err := s.channels.enqueueInWindow(name, msg)
		if freed == nil {
			return err
		}
		select {
		case <-freed:
		case <-ctx.Done():
		case <-s.ctx.Done():
		}
	}
	return ctx.Err()
}

// enqueueInWindow queues a message for SendWait. If the message does not fit, it returns a channel that signals when to
// retry.
func (cs *channels) enqueueInWindow(name string, msg []byte) (freed <-chan struct{}, err error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c, err := cs.use(name, len(msg), maxMessage)
	if err != nil && !errors.Is(err, ErrFull) {
		return nil, err
	}
	if err == nil && cs.fits(c, len(msg)) && (c.bytes == 0 || c.bytes+len(msg) <= waitWindowSize) {
		cs.enqueue(c, msg)
		return nil, nil
	}
	if cs.freed == nil {
		cs.freed = make(chan struct{})
	}
	return cs.freed, nil
}

// empty reports whether QUIC has accepted all messages.
func (cs *channels) empty() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.bytes == 0
}

// fits reports whether a message stays within the limits of its channel and of the session.
func (cs *channels) fits(c *channel, size int) bool {
	budget := channelsBytes
	if c.bytes >= waitWindowSize {
		budget -= reserveSize
	}
	return len(c.pending) < channelQueue && c.bytes+size <= channelBytes && cs.bytes+size <= budget
}

// wakeSenders makes blocked SendWait calls retry.
func (cs *channels) wakeSenders() {
	if cs.freed != nil {
		close(cs.freed)
		cs.freed = nil
	}
}

// Offer is a best-effort version of Send: if the peer reads too slowly, the channel's oldest messages are dropped and
// counted. Send and Offer must not be mixed on the same channel.
func (s *Session) Offer(name string, msg []byte) error {
	cs := &s.channels
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c, err := cs.use(name, len(msg), offerBytes)
	if err != nil {
		return err
	}
	for len(c.pending) > 0 && (len(c.pending) >= offerQueue || c.pendingBytes+len(msg) > offerBytes) {
		cs.account(c, -len(c.pending[0]))
		c.pendingBytes -= len(c.pending[0])
		c.pending[0] = nil
		c.pending = c.pending[1:]
		s.counters.offersLost.Add(1)
	}
	if cs.bytes+len(msg) > channelsBytes {
		s.counters.offersLost.Add(1)
		return nil
	}
	cs.enqueue(c, msg)
	return nil
}

// use returns the named channel, creating it if necessary. It fails if the message size exceeds limit.
func (cs *channels) use(name string, size, limit int) (*channel, error) {
	c := cs.out[name]
	switch {
	case size > limit || name == "" || len(name) > maxName:
		return nil, ErrTooLarge
	case cs.s.ctx.Err() != nil || cs.closed:
		return nil, ErrClosed
	case c == nil && len(cs.out) >= maxChannels:
		return nil, ErrFull
	case c == nil:
		c = &channel{name: name}
		cs.out[name] = c
	}
	return c, nil
}

// enqueue adds a message to a channel and starts its writer.
func (cs *channels) enqueue(c *channel, msg []byte) {
	c.pending = append(c.pending, msg)
	c.lastUsed = relay.Now()
	c.pendingBytes += len(msg)
	cs.account(c, len(msg))
	if !c.writing {
		c.writing = true
		cs.s.unit.Go(&cs.s.wg, func() { cs.writePending(c) })
	}
}

func (cs *channels) account(c *channel, bytes int) { c.bytes, cs.bytes = c.bytes+bytes, cs.bytes+bytes }

// writePending writes queued messages until there are none.
func (cs *channels) writePending(c *channel) {
	for {
		cs.mu.Lock()
		cs.account(c, c.pendingBytes-c.bytes) // the previous batch has been written
		batch := c.pending
		c.pending, c.pendingBytes, c.writing = nil, 0, len(batch) > 0
		cs.wakeSenders()
		cs.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		if err := cs.write(c, batch); err != nil {
			cs.s.fail(err)
			return
		}
	}
}

func (cs *channels) write(c *channel, batch [][]byte) (err error) {
	if c.stream == nil {
		if c.stream, err = cs.s.conn.OpenUniStreamSync(cs.s.ctx); err != nil {
			return err
		}
		if err := writeMessage(c.stream, &linkpb.Hello{Kind: linkpb.Hello_KIND_CHANNEL, Channel: c.name}); err != nil {
			return err
		}
	}
	var head []byte
	for _, msg := range batch {
		head = binary.BigEndian.AppendUint32(head[:0], uint32(len(msg)))
		if _, err := c.stream.Write(head); err != nil {
			return err
		}
		if _, err := c.stream.Write(msg); err != nil {
			return err
		}
	}
	return nil
}

// closeIdle closes the QUIC streams of channels that have been idle for channelIdleTimeout.
func (cs *channels) closeIdle(now int64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for name, c := range cs.out {
		if c.writing || now-c.lastUsed < channelIdleTimeout {
			continue
		}
		delete(cs.out, name)
		cs.wakeSenders()
		if c.stream != nil {
			_ = c.stream.Close() // fails only if the session ends, which closes all streams
		}
	}
}

func (cs *channels) close() {
	cs.mu.Lock()
	cs.closed = true
	cs.mu.Unlock()
}

// accept starts a goroutine for each QUIC stream that the peer opens.
func (cs *channels) accept() {
	for {
		stream, err := cs.s.conn.AcceptUniStream(cs.s.ctx)
		if err != nil {
			cs.s.fail(err)
			return
		}
		cs.s.unit.Go(&cs.s.wg, func() {
			if err := cs.read(stream); !errors.Is(err, io.EOF) {
				cs.s.fail(err)
			}
		})
	}
}

// read delivers the messages of a QUIC stream until the stream ends. To preserve message order, it first waits for any
// older stream of the same channel to finish.
func (cs *channels) read(stream *quic.ReceiveStream) error {
	hello := new(linkpb.Hello)
	if err := readMessage(stream, maxHello, hello); err != nil {
		if errors.Is(err, io.EOF) {
			err = ErrProtocol
		}
		return err
	}
	name, read := hello.Channel, make(chan struct{})
	if hello.Kind != linkpb.Hello_KIND_CHANNEL || name == "" || len(name) > maxName {
		return ErrProtocol
	}
	cs.mu.Lock()
	before := cs.in[name]
	cs.in[name] = read
	cs.mu.Unlock()
	if before != nil {
		select {
		case <-before:
		case <-cs.s.ctx.Done():
			return ErrClosed
		}
	}
	for {
		msg, err := readFrame(stream, maxMessage)
		if errors.Is(err, io.EOF) {
			close(read) // unblock the channel's next stream
			cs.mu.Lock()
			defer cs.mu.Unlock()
			if cs.in[name] == read {
				delete(cs.in, name)
			}
		}
		if err != nil {
			return err
		}
		cs.s.liveness.lastReceived.Store(relay.Now())
		_ = cs.s.callHandler(func() { cs.s.endpoint.cfg.Handler.Message(cs.s, name, msg) })
	}
}
