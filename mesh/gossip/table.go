package gossip

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

const (
	// leftRetention is how long a node that left stays in snapshots, so that the Raft leader has time to see it and
	// remove it from the Raft configuration.
	leftRetention = 10 * time.Minute
	// deadRetention is how long this node keeps trying to reach a dead node's address. After a longer network
	// partition, the two sides can only rejoin through the seeds.
	deadRetention = 24 * time.Hour
)

// table is this node's member list, updated by memberlist's callbacks. It never calls memberlist, because the callbacks
// run under memberlist's locks.
type table struct {
	name string

	mu               sync.Mutex // guards everything below
	self             view.Node
	meta             []byte // encoded metadata of self
	version          uint64 // version of self.Load
	broadcastVersion uint64 // version of the load last broadcast
	members          map[string]*member
	dead             map[string]deadNode // by name
	cached           *view.Snapshot      // nil if something changed since it was built
	// rtts is the RTT table that snapshots share, or nil if it must be rebuilt. It has an entry for every pair of nodes,
	// so it outlives the load messages, of which a large cluster receives dozens per second.
	rtts map[[2]string]time.Duration
}

// member is a remote node.
type member struct {
	node    view.Node
	addr    string // gossip host:port
	alive   bool
	leftAt  time.Time // when the node left; set only if it is not alive
	version uint64    // version of node.Load
}

// deadNode is a node that died without leaving.
type deadNode struct {
	addr   string
	diedAt time.Time
}

func newTable(self view.Node) *table {
	t := &table{name: self.Name, self: self, members: map[string]*member{}, dead: map[string]deadNode{}}
	t.meta, _ = encodeMeta(self)
	return t
}

// update applies f to self. It reports whether the metadata changed, as opposed to only the load.
func (t *table) update(f func(*view.Node)) (metaChanged bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := t.self
	f(&next)
	next.Name, next.Started = t.self.Name, t.self.Started
	b, err := encodeMeta(next)
	if err != nil {
		return false, err
	}
	if next.Load != t.self.Load {
		t.version++
	}
	metaChanged = !slices.Equal(b, t.meta)
	t.self, t.meta, t.cached = next, b, nil
	return metaChanged, nil
}

func (t *table) ownMeta() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.meta)
}

// ownLoad returns this node's load if it changed since the last call.
func (t *table) ownLoad() (l *meshpb.NodeLoad, fresh bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.version == t.broadcastVersion {
		return nil, false
	}
	t.broadcastVersion = t.version
	return loadMessage(t.self, t.version), true
}

// rebroadcastLoad causes this node's load to be broadcast again. It is called when the node's coordinate, which is sent
// with the load, has changed.
func (t *table) rebroadcastLoad() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.version++
	t.cached, t.rtts = nil, nil
}

// setAlive adds or updates a node that is alive.
func (t *table) setAlive(n view.Node, addr string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cached, t.rtts = nil, nil
	delete(t.dead, n.Name)
	m := t.members[n.Name]
	if m == nil || !m.node.Started.Equal(n.Started) {
		m = &member{}
		t.members[n.Name] = m
	}
	n.Load = m.node.Load
	m.node, m.addr, m.alive = n, addr, true
}

// setGone records that a node left or died, and reports which. A node that leaves gracefully advertises State Left
// first.
func (t *table) setGone(name, addr string, now time.Time) (left bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cached, t.rtts = nil, nil
	m := t.members[name]
	if m != nil && m.node.State == view.Left {
		m.alive, m.leftAt = false, now
		return true
	}
	delete(t.members, name)
	if len(t.dead) < MaxNodes {
		t.dead[name] = deadNode{addr, now}
	}
	return false
}

// hasRoomFor reports whether the table already contains the named node or has space for another node.
func (t *table) hasRoomFor(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.members[name] != nil || len(t.members) < MaxNodes-1
}

// mergeLoad stores a load if it is newer than the stored one, and reports whether it did so.
func (t *table) mergeLoad(l *meshpb.NodeLoad) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.members[l.Node]
	if m == nil || m.node.Started.UnixMilli() != l.StartedMs || l.Version <= m.version {
		return false
	}
	m.version, m.node.Load, t.cached = l.Version, loadFromMessage(l), nil
	return true
}

// allLoads returns every known load, for a full sync.
func (t *table) allLoads() *meshpb.GossipState {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := &meshpb.GossipState{}
	add := func(n view.Node, version uint64) {
		if version > 0 {
			s.Loads = append(s.Loads, loadMessage(n, version))
		}
	}
	add(t.self, t.version)
	for _, m := range t.members {
		if m.alive {
			add(m.node, m.version)
		}
	}
	return s
}

// size returns the number of live nodes, including this one.
func (t *table) size() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := 1
	for _, m := range t.members {
		if m.alive {
			n++
		}
	}
	return n
}

func (t *table) addrs() map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make(map[string]string)
	for name, m := range t.members {
		if m.alive && m.node.State != view.Left {
			out[name] = m.addr
		}
	}
	return out
}

// deadAddrs returns the addresses of the nodes that died without leaving.
func (t *table) deadAddrs() (out []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, d := range t.dead {
		out = append(out, d.addr)
	}
	return out
}

// isAliveAt reports whether an address belongs to another live node.
func (t *table) isAliveAt(addr string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range t.members {
		if m.alive && m.addr == addr {
			return true
		}
	}
	return false
}

// expire removes nodes that left or died too long ago.
func (t *table) expire(now time.Time) (changed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.dead, func(_ string, l deadNode) bool { return now.Sub(l.diedAt) > deadRetention })
	maps.DeleteFunc(t.members, func(_ string, m *member) bool {
		old := !m.alive && now.Sub(m.leftAt) > leftRetention
		changed = changed || old
		return old
	})
	if changed {
		t.cached, t.rtts = nil, nil
	}
	return changed
}

// invalidate makes the next snapshot include new round-trip times, and the coordinates that arrived with load messages.
func (t *table) invalidate() {
	t.mu.Lock()
	t.cached, t.rtts = nil, nil
	t.mu.Unlock()
}

func (t *table) snapshot(v *vivaldi) view.Snapshot {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cached != nil {
		return *t.cached
	}
	s := view.Snapshot{Self: t.name, At: time.Now(), Nodes: []view.Node{t.self}}
	for _, m := range t.members {
		s.Nodes = append(s.Nodes, m.node)
	}
	slices.SortFunc(s.Nodes, func(a, b view.Node) int { return strings.Compare(a.Name, b.Name) })
	if t.rtts == nil {
		t.rtts = v.pairs(t.name, s.Nodes)
	}
	s.RTT = t.rtts
	t.cached = &s
	return s
}
