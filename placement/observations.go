package placement

import (
	"maps"
	"sync"
	"time"

	"maille/mesh/view"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// observations holds what the leader has learned about nodes and rooms from gossip and node reports. It is not
// replicated: a new leader starts with no observations, and does not close or remove anything until nodes have reported
// to it.
type observations struct {
	mu sync.Mutex // guards observed
	observed
}

// observed holds the data of observations. The leader bases its decisions on a snapshot of it.
type observed struct {
	now           time.Time             // set only in snapshots
	nodeReports   map[string]nodeReport // by node
	lastJoins     map[string]time.Time  // by room: time of the last handled join
	presences     map[string]presence   // by node
	unservedSince map[uint64]time.Time  // by room epoch: when the room lost its last serving node
}

// nodeReport is a node's latest report on its rooms.
type nodeReport struct {
	at          time.Time
	incarnation string
	applied     uint64
	rooms       map[string]*meshpb.RoomReport
}

// presence records when a node appeared in or disappeared from gossip.
type presence struct {
	incarnation  string
	started      time.Time // when the node's process started, by its own clock
	presentSince time.Time // when this incarnation appeared; reset when a missing node returns
	missingSince time.Time // when the node disappeared; zero while it is alive
	left         bool      // the node announced a clean shutdown
}

func newObservations() observations {
	return observations{observed: observed{
		nodeReports:   map[string]nodeReport{},
		lastJoins:     map[string]time.Time{},
		presences:     map[string]presence{},
		unservedSince: map[uint64]time.Time{},
	}}
}

// reset clears all observations. It is called when this node becomes the leader.
func (o *observations) reset() {
	o.mu.Lock()
	defer o.mu.Unlock()
	clear(o.nodeReports)
	clear(o.lastJoins)
	clear(o.presences)
	clear(o.unservedSince)
}

func (o *observations) addReport(r *meshpb.ReportRequest, now time.Time) {
	rooms := make(map[string]*meshpb.RoomReport, len(r.GetRooms()))
	for _, room := range r.GetRooms() {
		rooms[room.GetRoom()] = room
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.nodeReports[r.GetNode()] = nodeReport{at: now, incarnation: r.GetIncarnation(), applied: r.GetApplied(), rooms: rooms}
}

func (o *observations) addJoin(room string, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lastJoins[room] = now
}

// forgetAfter is how long a node must be missing before its observations are deleted.
const forgetAfter = 48 * time.Hour

// update records which nodes are visible in gossip and which rooms have no serving node. A node that is in known but
// not in the view counts as missing, even if gossip never saw it.
func (o *observations) update(v view.Snapshot, st *state.State, known []string, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.updatePresences(v, known, now)
	orphans := map[uint64]time.Time{}
	for room := range st.UnservedRooms() {
		orphans[room.GetEpoch()] = now
		if since, ok := o.unservedSince[room.GetEpoch()]; ok {
			orphans[room.GetEpoch()] = since
		}
	}
	o.unservedSince = orphans
	for room, at := range o.lastJoins {
		if now.Sub(at) > joinGrace {
			delete(o.lastJoins, room)
		}
	}
}

// updatePresences must be called with mu held.
func (o *observations) updatePresences(v view.Snapshot, known []string, now time.Time) {
	for _, n := range v.Nodes {
		p, ok := o.presences[n.Name]
		if !ok || !p.missingSince.IsZero() || p.incarnation != n.Incarnation || p.left != (n.State == view.Left) {
			p = presence{incarnation: n.Incarnation, presentSince: now, left: n.State == view.Left}
		}
		p.started = n.Started
		o.presences[n.Name] = p
	}
	for _, name := range known {
		if _, ok := o.presences[name]; !ok {
			o.presences[name] = presence{missingSince: now}
		}
	}
	for name, s := range o.presences {
		if _, ok := v.Node(name); ok {
			continue
		}
		if s.missingSince.IsZero() {
			s.missingSince = now
			o.presences[name] = s
		}
		if now.Sub(s.missingSince) > forgetAfter {
			delete(o.presences, name)
			delete(o.nodeReports, name)
		}
	}
}

func (o *observations) snapshot(now time.Time) observed {
	o.mu.Lock()
	defer o.mu.Unlock()
	return observed{now: now, nodeReports: maps.Clone(o.nodeReports), lastJoins: maps.Clone(o.lastJoins), presences: maps.Clone(o.presences), unservedSince: maps.Clone(o.unservedSince)}
}

// missingFor returns how long a node has been missing from gossip, or 0 if it is alive.
func (o observed) missingFor(node string) time.Duration {
	if s, ok := o.presences[node]; ok && !s.missingSince.IsZero() {
		return o.now.Sub(s.missingSince)
	}
	return 0
}

// presentFor returns how long the node's current incarnation has been visible in gossip, or 0 if the node is missing.
func (o observed) presentFor(node string) time.Duration {
	if s, ok := o.presences[node]; ok && s.missingSince.IsZero() {
		return o.now.Sub(s.presentSince)
	}
	return 0
}
