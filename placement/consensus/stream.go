package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

var errIsolated = errors.New("consensus: server is isolated")

// maxConns limits the number of open connections. Each peer needs three pooled connections in each direction and one
// for snapshots, so this is enough for more than 60 peers.
const maxConns = 512

// prefaceTimeout is the timeout for reading the preface of a new connection.
const prefaceTimeout = 5 * time.Second

// streamLayer implements raft.StreamLayer on top of Config.Listener and Config.Dial. It tracks every open connection,
// so that setIsolated and Close can close them all.
//
// Raft's requests do not identify their target server, so each connection starts with a preface: one length byte
// followed by the target's ID, name@incarnation. A node that restarted with a new store rejects connections for its old
// ID, because it has lost the votes it cast under that ID.
type streamLayer struct {
	net.Listener
	dial func(ctx context.Context, node string) (net.Conn, error)

	ctx    context.Context
	cancel context.CancelFunc

	mu       sync.Mutex
	id       raft.ServerID      // guarded by mu; this server's ID
	isolated bool               // guarded by mu
	conns    map[*conn]struct{} // guarded by mu
	accepted sync.WaitGroup     // accepted connections that Raft has not closed
}

func newStreamLayer(cfg Config) *streamLayer {
	l := &streamLayer{Listener: cfg.Listener, dial: cfg.Dial, conns: map[*conn]struct{}{}}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

func (l *streamLayer) setID(id raft.ServerID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.id = id
}

func (l *streamLayer) ownID() raft.ServerID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.id
}

// address is a server ID as a net.Addr.
type address raft.ServerID

func (a address) Network() string { return "raft" }
func (a address) String() string  { return string(a) }

// Addr returns the server's ID, which Raft sends to other servers as its address.
func (l *streamLayer) Addr() net.Addr { return address(l.ownID()) }

func (l *streamLayer) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	l.mu.Lock()
	isolated := l.isolated
	l.mu.Unlock()
	if isolated {
		return nil, errIsolated
	}
	ctx, cancel := context.WithTimeout(l.ctx, timeout)
	defer cancel()
	node, _ := splitID(raft.ServerID(to))
	c, err := l.dial(ctx, node)
	if err != nil {
		return nil, err
	}
	c.SetWriteDeadline(time.Now().Add(timeout))
	if _, err := c.Write(append([]byte{byte(len(to))}, to...)); err != nil {
		c.Close()
		return nil, err
	}
	c.SetWriteDeadline(time.Time{})
	return l.track(c, false)
}

// readPreface reads the preface of an accepted connection and checks that it is for this
// server.
func (l *streamLayer) readPreface(c net.Conn) error {
	c.SetReadDeadline(time.Now().Add(prefaceTimeout))
	defer c.SetReadDeadline(time.Time{})
	b := make([]byte, 256)
	if _, err := io.ReadFull(c, b[:1]); err != nil {
		return err
	}
	to := b[1 : 1+int(b[0])]
	if _, err := io.ReadFull(c, to); err != nil {
		return err
	}
	if own := l.ownID(); raft.ServerID(to) != own {
		return fmt.Errorf("consensus: connection for %q reached %q", to, own)
	}
	return nil
}

func (l *streamLayer) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if t, err := l.track(c, true); err == nil {
			return t, nil
		}
	}
}

func (l *streamLayer) track(c net.Conn, accepted bool) (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isolated || len(l.conns) >= maxConns {
		c.Close()
		return nil, errIsolated
	}
	t := &conn{Conn: c, layer: l, accepted: accepted}
	l.conns[t] = struct{}{}
	if accepted {
		l.accepted.Add(1)
	}
	return t, nil
}

// setIsolated(true) closes all connections to other servers and prevents new ones. If this
// server is the leader, the others elect a new one after their heartbeat timeout.
func (l *streamLayer) setIsolated(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isolated = on
	if on {
		for c := range l.conns {
			c.Conn.Close()
		}
	}
}

func (l *streamLayer) Close() error {
	l.setIsolated(true)
	l.cancel()
	return l.Listener.Close()
}

// waitAccepted waits until Raft has closed all accepted connections.
func (l *streamLayer) waitAccepted() { l.accepted.Wait() }

type conn struct {
	net.Conn
	layer    *streamLayer
	accepted bool
	once     sync.Once

	prefaceRead bool // accessed only by the reading goroutine
}

// Read first consumes the preface of an accepted connection. This is not done in Accept, where a slow peer would block
// other peers from connecting.
func (c *conn) Read(b []byte) (int, error) {
	if c.accepted && !c.prefaceRead {
		if err := c.layer.readPreface(c.Conn); err != nil {
			return 0, err
		}
		c.prefaceRead = true
	}
	return c.Conn.Read(b)
}

func (c *conn) Close() error {
	c.once.Do(func() {
		c.layer.mu.Lock()
		delete(c.layer.conns, c)
		c.layer.mu.Unlock()
		if c.accepted {
			c.layer.accepted.Done()
		}
	})
	return c.Conn.Close()
}
