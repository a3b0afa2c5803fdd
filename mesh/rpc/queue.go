package rpc

import (
	"context"
	"net"
	"sync"
)

// connQueue is a net.Listener whose connections come from the Mux.
type connQueue struct {
	addr  net.Addr
	conns chan net.Conn

	once   sync.Once
	closed chan struct{}
}

func newConnQueue(addr net.Addr) *connQueue {
	return &connQueue{addr: addr, conns: make(chan net.Conn, maxQueued), closed: make(chan struct{})}
}

// put queues a connection, blocking while the queue is full. It returns false if the queue is closed or ctx is done
// first.
func (q *connQueue) put(ctx context.Context, c net.Conn) bool {
	select {
	case <-q.closed:
		return false
	default:
	}
	select {
	case q.conns <- c:
	case <-q.closed:
		return false
	case <-ctx.Done():
		return false
	}
	// If the queue was closed concurrently, the connection would never be accepted, so close it.
	select {
	case <-q.closed:
		q.drain()
	default:
	}
	return true
}

func (q *connQueue) Accept() (net.Conn, error) {
	select {
	case <-q.closed:
		return nil, net.ErrClosed
	default:
	}
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.closed:
		return nil, net.ErrClosed
	}
}

func (q *connQueue) Close() error {
	q.once.Do(func() { close(q.closed) })
	q.drain()
	return nil
}

func (q *connQueue) drain() {
	for {
		select {
		case c := <-q.conns:
			c.Close()
		default:
			return
		}
	}
}

func (q *connQueue) Addr() net.Addr { return q.addr }
