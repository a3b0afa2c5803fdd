package exchange

import (
	"iter"
	"maps"
	"slices"

	"maille/node/limits/rejection"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const maxUnknown = 16

func (e *Exchange) Record() *meshpb.Room { return e.record }

func (e *Exchange) Place(record *meshpb.Room) {
	e.record = record
	for _, p := range e.peers {
		p.placed = false
	}
	for _, list := range record.Serving {
		for _, node := range list.Nodes {
			if node == e.node.Self() {
				continue
			}
			p := e.add(node)
			p.placed = true
			if !p.synced {
				e.greet(p)
			}
		}
	}
}

func (e *Exchange) Linked(node string) {
	p := e.peers[node]
	if p == nil {
		if (e.Instance().Epoch == 0 || e.former[node]) && e.node.Linked(node) {
			e.announce(node)
		}
		return
	}
	p.synced, p.resyncState = false, resyncState{relinked: true, lastReceived: e.node.Now()}
	e.renew(p)
	if e.node.Linked(node) {
		e.greet(p)
	}
}

// Lost discards the report of a failed node. The node remains a peer until placement removes it.
func (e *Exchange) Lost(node string) {
	if p := e.peers[node]; p != nil && p.placed {
		p.synced = false
	} else {
		e.remove(node)
	}
	e.forget(node)
}

func (e *Exchange) forget(node string) {
	e.room.Forget(node)
	e.room.Changed(node, e.roster.Forget(node))
}

// admit returns the peer for a node that sent a message, or nil if the node is not allowed to serve the room. Nodes
// send messages before they appear in the placement record, and without a quorum they never appear in it. It is
// therefore sufficient for gossip to list the node in a region that the room allows. A node that gossip does not list
// yet is greeted as soon as it is discovered.
func (e *Exchange) admit(node string) *peer {
	if e.peers[node] != nil || e.mayServe(node) {
		return e.add(node)
	}
	e.node.Refuse(rejection.Node)
	e.log.Debug("node may not serve the room", "peer", node)
	if len(e.unknown) < maxUnknown {
		e.unknown[node] = true
	}
	return nil
}

// mayServe reports whether a node may serve the room without being listed by placement: either gossip lists it in an
// allowed region, or it has served the room before.
func (e *Exchange) mayServe(node string) bool {
	region := e.node.RegionOf(node)
	return e.former[node] || region != "" && state.Allowed(e.record.GetSettings(), region)
}

func (e *Exchange) greetUnknown() {
	for node := range e.unknown {
		linked := e.node.Linked(node)
		if linked && !e.mayServe(node) {
			continue
		}
		delete(e.unknown, node)
		if linked { // an unlinked node sends its own greeting when it reconnects
			e.greet(e.add(node))
		}
	}
}

func (e *Exchange) add(node string) *peer {
	if e.peers[node] == nil {
		e.peers[node], e.former[node] = &peer{node: node}, true
		e.serving.Store(node, true)
	}
	return e.peers[node]
}

func (e *Exchange) remove(node string) {
	delete(e.peers, node)
	delete(e.asked, node)
	e.serving.Delete(node)
}

// Serves reports whether a node serves the room. It is safe to call from any goroutine.
func (e *Exchange) Serves(node string) bool {
	_, ok := e.serving.Load(node)
	return ok
}

func (e *Exchange) Nodes() iter.Seq[string] { return maps.Keys(e.peers) }

// Regions returns the room's nodes grouped by region, with each region's gateway first.
func (e *Exchange) Regions() map[string][]string {
	out, listed := make(map[string][]string), make(map[string]bool)
	for region, list := range e.record.GetServing() {
		out[region] = list.Nodes
		for _, node := range list.Nodes {
			listed[node] = true
		}
	}
	for node, p := range e.peers {
		if listed[node] || p.standby {
			continue
		}
		if region := e.node.RegionOf(node); region != "" {
			out[region] = append(slices.Clone(out[region]), node)
		}
	}
	for region, nodes := range out {
		out[region] = e.node.Gateways(nodes)
	}
	return out
}

// Silent returns the reachable nodes that have not yet responded to a snapshot request.
func (e *Exchange) Silent() (nodes []string) {
	for node := range e.asked {
		if !e.roster.Knows(node) && e.node.Linked(node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// Missing returns the nodes in the placement record that are unreachable and have never reported their participants.
func (e *Exchange) Missing() (nodes []string) {
	for node, p := range e.peers {
		if p.placed && !e.roster.Knows(node) && !e.node.Linked(node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
