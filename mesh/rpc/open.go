package rpc

import (
	"net"
	"sync"
)

// openConns lists the open connections by node, so that they can be closed when the node's certificate is revoked. The
// zero value is empty.
type openConns struct {
	mu    sync.Mutex // guards peers
	peers map[*listedConn]string
}

// listedConn is a TCP connection, below TLS, that leaves its list when it is closed.
type listedConn struct {
	net.Conn
	list   *openConns
	tunnel tunnelUse // guarded by list.mu
}

// add lists a connection. peer is empty until the handshake has named it.
func (o *openConns) add(c net.Conn, peer string, tunnel tunnelUse) *listedConn {
	listed := &listedConn{c, o, tunnel}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.peers == nil {
		o.peers = make(map[*listedConn]string)
	}
	o.peers[listed] = peer
	return listed
}

func (c *listedConn) setPeer(peer string) {
	c.list.mu.Lock()
	defer c.list.mu.Unlock()
	if _, open := c.list.peers[c]; open {
		c.list.peers[c] = peer
	}
}

func (c *listedConn) Close() error {
	c.list.mu.Lock()
	delete(c.list.peers, c)
	c.list.mu.Unlock()
	return c.Conn.Close()
}

// Connected returns the node at the other end of each open connection.
func (o *openConns) Connected() (peers []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, peer := range o.peers {
		if peer != "" {
			peers = append(peers, peer)
		}
	}
	return peers
}

// Disconnect closes the connections with a node. It does not prevent new ones.
func (o *openConns) Disconnect(peer string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for c, name := range o.peers {
		if name == peer {
			delete(o.peers, c)
			_ = c.Conn.Close()
		}
	}
}
