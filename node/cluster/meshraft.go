package cluster

import (
	"context"
	"net"

	"google.golang.org/grpc"

	"maille/mesh/view"
)

// Gossip drops a node after a few seconds of silence, and finds it again only some time after it has become reachable.
// Raft and the calls to its leader do not wait for that. The handshake verifies who answers at a former address.

// raftAddr returns the address of a node's cluster port, even if gossip has dropped the node.
func (m *Mesh) raftAddr(node string) (string, error) {
	addr, err := m.ClusterAddr(node)
	if last, ok := m.lastAddrs.Load(node); err != nil && ok && m.isStarted() {
		return last.(string), nil
	}
	return addr, err
}

func (m *Mesh) dialRaft(ctx context.Context, node string) (net.Conn, error) {
	addr, err := m.raftAddr(node)
	if err != nil {
		return nil, err
	}
	return m.pool.DialRaft(ctx, node, addr)
}

// placementConn is like Conn, but also reaches a leader that gossip has dropped. Calls to any other dropped node fail
// immediately, so that they do not delay the leader's maintenance.
func (m *Mesh) placementConn(node string) (grpc.ClientConnInterface, error) {
	if node != m.raft.Leader() {
		return m.Conn(node)
	}
	addr, err := m.raftAddr(node)
	if err != nil {
		return nil, err
	}
	return m.pool.Conn(node, addr)
}

// recallAddrs derives the addresses of the nodes that gossip has not reported since the restart.
func (m *Mesh) recallAddrs(remembered map[string]string) {
	for node, gossipAddr := range remembered {
		if addr, err := m.cfg.Config.Ports.ClusterAt(gossipAddr); err == nil {
			m.lastAddrs.Store(node, addr)
		}
	}
}

// noteAddrs keeps the addresses of the members of gossip and of Raft's servers, and forgets all others.
func (m *Mesh) noteAddrs(v view.Snapshot) {
	wanted := make(map[any]bool)
	for _, s := range m.raft.Servers() {
		wanted[s.Name] = true
	}
	for _, n := range v.Nodes {
		m.lastAddrs.Store(n.Name, n.Cluster)
		wanted[n.Name] = true
	}
	for node := range m.lastAddrs.Range {
		if !wanted[node] {
			m.lastAddrs.Delete(node)
		}
	}
}
