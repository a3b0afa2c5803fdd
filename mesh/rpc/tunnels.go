package rpc

import (
	"time"

	"google.golang.org/grpc"

	"maille/relay/fault"
)

// retireTimeout is how long the calls in progress may keep their tunnel. Only streams last longer, such as proxied
// signalling, whose clients then resume.
const retireTimeout = 5 * time.Minute

// tunnelUse says what a connection from Pool.Tunnel carries.
type tunnelUse uint8

const (
	noTunnel tunnelUse = iota // TCP, or a tunnel that takes no new calls
	forCalls
	forRaft
)

// Tunnelled reports whether new calls or Raft's messages to a node take a tunnel.
func (p *Pool) Tunnelled(peer string) bool {
	p.openConns.mu.Lock()
	defer p.openConns.mu.Unlock()
	for c, name := range p.peers {
		if name == peer && c.tunnel != noTunnel {
			return true
		}
	}
	return false
}

// LeaveTunnels makes new calls to a node use a new connection, without interrupting those in progress. Raft's tunnels
// are closed, because Raft retries.
func (p *Pool) LeaveTunnels(peer string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	carriedCalls := p.endTunnels(peer)
	old := p.conns[peer].conn
	if !carriedCalls || old == nil {
		return
	}
	delete(p.conns, peer)
	if p.retired == nil {
		p.retired = make(map[*grpc.ClientConn]*time.Timer)
	}
	var critical *fault.Unit // recovers nothing, like the rest of the pool
	p.retired[old] = critical.AfterFunc(retireTimeout, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.retired, old)
		_ = old.Close() // fails only if Pool.Close was faster
	})
}

// Retired reports whether LeaveTunnels has replaced a connection that is still open.
func (p *Pool) Retired(conn *grpc.ClientConn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.retired[conn] != nil
}

func (o *openConns) endTunnels(peer string) (carriedCalls bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for c, name := range o.peers {
		switch {
		case name != peer:
		case c.tunnel == forCalls:
			c.tunnel, carriedCalls = noTunnel, true
		case c.tunnel == forRaft:
			delete(o.peers, c)
			_ = c.Conn.Close()
		}
	}
	return carriedCalls
}
