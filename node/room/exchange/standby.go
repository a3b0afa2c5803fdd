package exchange

import (
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
)

// A node that would otherwise hold the only copy of a room's records asks another node to open the room as a standby.
// The standby is a peer without participants. The rule applies to standbys too, so a copy outlives successive failures.

const (
	// recruitTimeout is how long a node may take to become a standby before the next one is asked. It allows for a round
	// trip to the farthest region.
	recruitTimeout = 400 * time.Millisecond
	// recruitInterval is how often the same node is asked.
	recruitInterval = 2 * time.Second
	// maxGreetings covers the time in which a node opens a room after its assignment. Digests find a slower node.
	maxGreetings = 3
	// recallInterval is the minimum time between searches for a standby, which any client can trigger.
	recallInterval = time.Second
)

type standbyState struct {
	standby     atomic.Bool          // this node is a standby
	recruited   map[string]time.Time // when each node was last asked to be a standby
	lastRecruit time.Time
	opened      time.Time
	recalled    map[string]bool // nodes that have yet to answer Recall
	lastRecall  time.Time
}

// SetStandby sets whether this node is a standby, and returns the previous value. The other nodes learn of it from the
// next message. Like Standby, it is safe to call from any goroutine.
func (e *Exchange) SetStandby(standby bool) bool { return e.standby.Swap(standby) }
func (e *Exchange) Standby() bool                { return e.standby.Load() }

// Activated tells the other nodes that this one is no longer a standby, and requests the reports that it lacks.
func (e *Exchange) Activated() {
	e.Digests()
	for node, p := range e.peers {
		if !e.roster.Knows(node) {
			e.greet(p)
		}
	}
}

// GreetLateNodes makes a standby repeat its greeting to nodes that had not opened the room yet. They do not greet the
// standby, because placement does not list it. Call it periodically.
func (e *Exchange) GreetLateNodes() {
	for node, p := range e.peers {
		if e.Standby() && p.greetings < maxGreetings && !e.asked[node] && !e.roster.Knows(node) {
			p.greetings++
			e.greet(p)
		}
	}
}

// TellActive is like TellAll, but skips standbys.
func (e *Exchange) TellActive(body proto.Message) {
	if len(e.peers) == 0 {
		return
	}
	b, err := e.encode(body)
	for _, p := range e.peers {
		if p.synced && !p.standby {
			e.send(p, b, err)
		}
	}
}

// holds reports whether a peer is keeping a copy of this node's records.
func (e *Exchange) holds(p *peer) bool { return p.serves && p.synced && e.node.Responsive(p.node) }

// Recruit asks for a standby, unless a node that is not draining has a copy. Call it periodically and after link changes.
func (e *Exchange) Recruit() {
	now := e.node.Now()
	if e.roster.Empty() || now.Sub(e.lastRecruit).Abs() < recruitTimeout {
		return
	}
	copied := false
	for node, p := range e.peers {
		if e.holds(p) && !e.node.Draining(node) {
			return
		}
		copied = copied || e.holds(p)
	}
	if len(e.Silent()) > 0 && now.Sub(e.opened) < recruitTimeout {
		return // the room's other nodes are about to answer
	}
	for _, node := range e.node.Standbys(e.record) {
		if copied && e.node.Draining(node) || now.Sub(e.recruited[node]).Abs() < recruitInterval {
			continue
		}
		record, _ := proto.Marshal(e.record) // cannot fail: placement has encoded it
		if e.ask(node, &roompb.SnapshotRequest{Answer: true, StandbyFor: record}) {
			e.recruited[node], e.lastRecruit = now, now
			return
		}
	}
}

// ask sends a request to a node that need not be a peer.
func (e *Exchange) ask(node string, q *roompb.SnapshotRequest) (sent bool) {
	b, err := e.encode(q)
	return err == nil && e.node.Send(node, Channel(e.name), b) == nil
}

// StandbyFor returns the room that msg asks this node to open as a standby, or nil. It is safe to call from any goroutine.
func StandbyFor(msg []byte) *meshpb.Room {
	m, record := new(roompb.RoomMessage), new(meshpb.Room)
	if proto.Unmarshal(msg, m) != nil || proto.Unmarshal(m.GetWant().GetStandbyFor(), record) != nil || record.Sid == "" {
		return nil
	}
	return record
}

// Recall asks the nodes that are likely to be the room's standby for all their records. Placement does not list
// standbys, so a node that takes over from a failed one has to search.
func (e *Exchange) Recall() {
	now := e.node.Now()
	if now.Sub(e.lastRecall).Abs() < recallInterval {
		return
	}
	e.lastRecall = now
	clear(e.recalled)
	for _, node := range slices.AppendSeq(e.node.Standbys(e.record), e.Nodes()) {
		if !e.recalled[node] && e.ask(node, &roompb.SnapshotRequest{Answer: true, Recall: true}) {
			e.recalled[node] = true
		}
	}
}

// Unheard reports whether placement lists an unresponsive node whose participants this node does not know.
func (e *Exchange) Unheard() bool {
	for node, p := range e.peers {
		if p.placed && !e.roster.Knows(node) && !e.node.Responsive(node) {
			return true
		}
	}
	return false
}

// Recalling reports whether a responsive node has yet to answer Recall.
func (e *Exchange) Recalling() bool {
	for node := range e.recalled {
		if e.node.Responsive(node) {
			return true
		}
	}
	return false
}
