package whip

import (
	"context"
	"sync"

	"maille/node/signal"
	"maille/proto/livekit"
)

// conn is a session's signal.Conn. The room reads the requests that this package queues, and the room's responses are
// passed to the receive callback.
type conn struct {
	receive func(*livekit.SignalResponse) // must not block

	wake chan struct{} // capacity 1; signals a change to queue
	done chan struct{} // closed by Close

	mu     sync.Mutex // guards the fields below
	queue  []*livekit.SignalRequest
	closed bool
}

func newConn(receive func(*livekit.SignalResponse)) *conn {
	return &conn{receive: receive, wake: make(chan struct{}, 1), done: make(chan struct{})}
}

// send queues requests for the room. The queue stays small: one offer per PATCH, and two subscription updates whenever
// a viewer switches to another participant.
func (c *conn) send(requests ...*livekit.SignalRequest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue = append(c.queue, requests...)
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *conn) next() *livekit.SignalRequest {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 {
		return nil
	}
	first := c.queue[0]
	c.queue = c.queue[1:]
	return first
}

func (c *conn) Read(ctx context.Context) (*livekit.SignalRequest, error) {
	for {
		if r := c.next(); r != nil {
			return r, nil
		}
		select {
		case <-c.wake:
		case <-c.done:
			return nil, signal.ErrClosed
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *conn) Write(m *livekit.SignalResponse) error {
	select {
	case <-c.done:
		return signal.ErrClosed
	default:
		c.receive(m)
		return nil
	}
}

func (c *conn) Close(int, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.closed = true
		close(c.done)
	}
}
