package demo

import (
	"context"
	"net"
	"sync"

	"maille/mesh"
)

// Network wraps the host network for one node. Cut closes all of the node's sockets, as the operating system does when
// a process is killed.
type Network struct {
	mu   sync.Mutex // guards the fields below
	open map[interface{ Close() error }]struct{}
	cut  bool
}

// NewNetwork returns a network that works until Cut is called.
func NewNetwork() *Network { return &Network{open: make(map[interface{ Close() error }]struct{})} }

// ListenPacket returns the socket unwrapped, because the media fast path needs a *net.UDPConn.
func (n *Network) ListenPacket(network, addr string) (net.PacketConn, error) {
	c, err := mesh.OS.ListenPacket(network, addr)
	if err != nil {
		return nil, err
	}
	return c, n.add(c)
}

func (n *Network) Listen(network, addr string) (net.Listener, error) {
	l, err := mesh.OS.Listen(network, addr)
	if err != nil {
		return nil, err
	}
	return &listener{l, n}, n.add(l)
}

func (n *Network) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := mesh.OS.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &conn{c, n}, n.add(c)
}

// Cut closes all sockets, including any that the node opens later.
func (n *Network) Cut() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut = true
	for c := range n.open {
		_ = c.Close()
	}
	clear(n.open)
}

func (n *Network) add(c interface{ Close() error }) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cut {
		_ = c.Close()
		return net.ErrClosed
	}
	n.open[c] = struct{}{}
	return nil
}

type listener struct {
	net.Listener
	n *Network
}

func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{c, l.n}, l.n.add(c)
}

// conn removes itself from the Network on Close, because a node opens many connections over its lifetime.
type conn struct {
	net.Conn
	n *Network
}

func (c *conn) Close() error {
	c.n.mu.Lock()
	delete(c.n.open, c.Conn)
	c.n.mu.Unlock()
	return c.Conn.Close()
}
