package demo

import (
	"context"
	"net"
	"sync"

	"maille/mesh"
	"maille/relay/udp"
)

// Network wraps the host network for one node. Cut closes all of the node's sockets, as the operating system does when
// a process is killed.
type Network struct {
	mediaPort int

	mu   sync.Mutex // guards the fields below
	open map[interface{ Close() error }]struct{}
	cut  bool
}

// NewNetwork returns a network that works until Cut is called. mediaPort is the node's UDP port for clients.
func NewNetwork(mediaPort int) *Network {
	return &Network{mediaPort: mediaPort, open: make(map[interface{ Close() error }]struct{})}
}

// ListenPacket does not hide the *net.UDPConn, which the fast paths need.
func (n *Network) ListenPacket(network, addr string) (net.PacketConn, error) {
	c, err := mesh.OS.ListenPacket(network, addr)
	if err != nil {
		return nil, err
	}
	if c.LocalAddr().(*net.UDPAddr).Port == n.mediaPort {
		return udp.Lent{PacketConn: c, Opened: func(p *udp.Port) { _ = n.add(p) }}, n.add(c)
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
