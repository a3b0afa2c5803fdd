package cluster

import (
	"slices"

	"maille/mesh/view"
	"maille/placement/consensus"
)

// Members implements Transport.
func (m *Mesh) Members() view.Snapshot {
	if !m.isStarted() {
		return view.Snapshot{}
	}
	return m.admission.filter(m.gossip.Snapshot())
}

// Size implements Transport.
func (m *Mesh) Size() int { return max(len(m.raft.Servers()), len(m.Members().Nodes)) }

// OtherNodes returns the other nodes that are gossip members or have a link to this node. A node with a valid
// certificate can open a link before it appears in gossip.
func (m *Mesh) OtherNodes() []string {
	var out []string
	members := m.Members()
	for _, n := range members.Nodes {
		if n.Name != m.self.Name && n.State != view.Left {
			out = append(out, n.Name)
		}
	}
	for _, peer := range m.Peers() {
		if n, listed := members.Node(peer); !listed || n.State == view.Left {
			out = append(out, peer)
		}
	}
	return out
}

// Verified reports whether a node has presented a certificate with its name. Anyone with the gossip key can announce a
// name, but the leader adds a node to the Raft servers only after an mTLS connection to it. While no servers are known,
// every node counts as verified.
func (m *Mesh) Verified(node string) bool {
	servers := m.raft.Servers()
	return len(servers) == 0 || node == m.self.Name ||
		slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.Name == node })
}

// OthersServing reports whether any other node accepts new clients and is reachable for them.
func (m *Mesh) OthersServing() bool {
	return slices.ContainsFunc(m.Members().Nodes, func(n view.Node) bool {
		return n.Name != m.self.Name && n.State == view.Serving && n.Load.Reach == view.Reachable && m.Verified(n.Name)
	})
}

// OnMembers registers fn to be called whenever gossip's view changes. Call it before Start. fn must not block.
func (m *Mesh) OnMembers(fn func()) { m.onMembers = append(m.onMembers, fn) }

// membersChanged opens a link to each new node, and removes departed nodes from the links, the pool and the rooms.
func (m *Mesh) membersChanged(v view.Snapshot) {
	if !m.awaitStart() {
		return
	}
	m.noteAddrs(v)
	m.idle.update(m.raft.Servers()) // gossip's own probes cause a call every second
	for _, fn := range m.onMembers {
		fn()
	}
	select {
	case m.peersChanged <- struct{}{}:
	default:
	}
	m.admission.notify()
	present := make(map[string]bool)
	for _, n := range m.admission.filter(v).Nodes {
		if n.State != view.Left {
			m.links.Describe(n.Name, asTransit(n))
		}
		if n.Name != m.self.Name && n.State != view.Left {
			present[n.Name] = true
			m.links.Peer(n.Name, n.Link)
		}
	}
	for node := range m.known {
		if !present[node] {
			m.links.Forget(node)
			m.pool.Forget(node)
			m.interruptedAt.Delete(node)
			m.Rooms.NodeGone(node)
		}
	}
	m.known = present
	m.cluster.MembersChanged()
}
