// Package state defines the state that Raft replicates: the existing rooms with their epochs and serving nodes, the
// state of each node, and the entries of package node/store. It does not include participants, tracks or load.
//
// A State is immutable. Apply returns a new State that shares all unchanged data with the old one, so goroutines can
// read a State without locking. Commands contain everything that Apply needs, including timestamps and random IDs, so
// servers that apply the same commands have identical states.
//
// # Upgrades
//
// During an upgrade, nodes running different versions apply the same commands. An older node ignores commands and
// fields that it does not know, which would make its state diverge. Every version must therefore apply the commands of
// the first release exactly as that release did.
//
// New commands, and new fields that affect Apply's decisions, belong to a new store format. Apply rejects them until
// SetFormat, which must not be proposed while a server cannot apply that format. Fields that Apply only stores, such as
// room settings, can be added at any time, because older versions preserve them.
package state

import (
	"iter"
	"slices"
	"strings"

	meshpb "maille/proto/mesh"
)

// These limits keep snapshots small enough to be sent over a WAN link in seconds.
const (
	MaxRooms    = 100_000
	MaxNodes    = 1024
	MaxServing  = 256       // nodes serving one room
	MaxName     = 256       // bytes in a room, node or region name, or a SID
	MaxMetadata = 64 * 1024 // bytes; included in every join response
	MaxRegions  = 64        // entries in a room's allow-list
	MaxBytes    = 64 << 20  // total encoded size of all rooms
)

// State is one version of the replicated state. The zero State is empty and usable. The Rooms
// and NodeRecords that it returns are shared and must not be modified.
type State struct {
	// epoch is the epoch of the newest room. It only increases, so no two rooms share an epoch, even if one replaces
	// the other under the same name.
	epoch uint64
	index uint64               // log index of the last applied command
	rooms *tree[*meshpb.Room]  // by name
	nodes []*meshpb.NodeRecord // sorted by name
	bytes int                  // encoded size of rooms, without framing

	numRooms               int
	largeBytes, largeRooms int // see Usage
	// served holds the names of the rooms that each node serves, and unserved those of the rooms that no node serves.
	served   *tree[*tree[bool]]
	unserved *tree[bool]

	format    uint32   // store format; 0 means format 1
	importers []string // nodes that still have to import their format 1 entries
	entries   entries
}

// New returns the empty state.
func New() *State { return &State{} }

// Epoch returns the epoch of the newest room, or 0 if no room was ever created.
func (s *State) Epoch() uint64 { return s.epoch }

// AtEpoch returns a copy of s in which the next room gets an epoch greater than the given one.
func (s *State) AtEpoch(epoch uint64) *State {
	next := *s
	next.epoch = max(s.epoch, epoch)
	return &next
}

// Index returns the log index of the last command applied to s, or 0 if it is unknown.
func (s *State) Index() uint64 { return s.index }

// AtIndex returns a copy of s with its log index set to index.
func (s *State) AtIndex(index uint64) *State {
	next := *s
	next.index = index
	return &next
}

// Room returns the named room, or nil.
func (s *State) Room(name string) *meshpb.Room { return s.rooms.get(name) }

// NumRooms returns the number of rooms.
func (s *State) NumRooms() int { return s.numRooms }

// Rooms yields all rooms in name order.
func (s *State) Rooms() iter.Seq[*meshpb.Room] { return s.rooms.values() }

// RoomsOn yields the rooms that a node serves, in name order.
func (s *State) RoomsOn(node string) iter.Seq[*meshpb.Room] { return s.lookUp(s.served.get(node)) }

// UnservedRooms yields the rooms that no node serves, in name order.
func (s *State) UnservedRooms() iter.Seq[*meshpb.Room] { return s.lookUp(s.unserved) }

func (s *State) lookUp(names *tree[bool]) iter.Seq[*meshpb.Room] {
	return func(yield func(*meshpb.Room) bool) {
		names.walk(func(name string, _ bool) bool { return yield(s.Room(name)) })
	}
}

// NodesWithRooms yields the names of the nodes that serve at least one room, in order.
func (s *State) NodesWithRooms() iter.Seq[string] { return s.served.keys() }

// ChangedRooms yields the old and the new record of each room that differs between old and s, in name order. One of them
// is nil if the room was opened or closed. The cost is proportional to the number of changes. If s and old derive from
// different snapshots, all rooms count as changed.
func (s *State) ChangedRooms(old *State) iter.Seq2[*meshpb.Room, *meshpb.Room] {
	return func(yield func(before, after *meshpb.Room) bool) { old.rooms.diff(s.rooms, yield) }
}

// Node returns the record of the named node, or nil.
func (s *State) Node(name string) *meshpb.NodeRecord {
	if i, ok := s.findNode(name); ok {
		return s.nodes[i]
	}
	return nil
}

// Nodes yields all node records in name order.
func (s *State) Nodes() iter.Seq[*meshpb.NodeRecord] { return slices.Values(s.nodes) }

func (s *State) findNode(name string) (int, bool) {
	return slices.BinarySearchFunc(s.nodes, name, func(n *meshpb.NodeRecord, name string) int {
		return strings.Compare(n.GetName(), name)
	})
}

// withRoom returns a copy of s that contains r, replacing any room of the same name.
func (s *State) withRoom(r *meshpb.Room) *State {
	next := *s
	next.setRoom(r.GetName(), r)
	return &next
}

func (s *State) withoutRoom(name string) *State {
	next := *s
	next.setRoom(name, nil)
	return &next
}

// setRoom replaces a room's record, or deletes it if r is nil. It modifies s, which must not be shared yet.
func (s *State) setRoom(name string, r *meshpb.Room) {
	old := s.Room(name)
	s.rooms = s.rooms.with(name, r)
	s.count(old, -1)
	s.count(r, 1)
	before, after := ServingNodes(old), ServingNodes(r)
	for _, node := range slices.Concat(before, after) {
		if serves := slices.Contains(after, node); serves != slices.Contains(before, node) {
			s.served = s.served.with(node, s.served.get(node).with(name, serves))
		}
	}
	s.unserved = s.unserved.with(name, r != nil && len(after) == 0)
}

func (s *State) withNode(n *meshpb.NodeRecord) *State {
	next := *s
	next.nodes = slices.Clone(s.nodes)
	if i, ok := s.findNode(n.GetName()); ok {
		next.nodes[i] = n
	} else {
		next.nodes = slices.Insert(next.nodes, i, n)
	}
	return &next
}

func (s *State) withoutNode(name string) *State {
	next := *s
	i, _ := s.findNode(name)
	next.nodes = slices.Concat(s.nodes[:i], s.nodes[i+1:])
	return &next
}

// Serving reports whether node serves r, and in which region.
func Serving(r *meshpb.Room, node string) (region string, ok bool) {
	for region, l := range r.GetServing() {
		if slices.Contains(l.GetNodes(), node) {
			return region, true
		}
	}
	return "", false
}

// ServingNodes returns all nodes serving r, sorted.
func ServingNodes(r *meshpb.Room) []string {
	var out []string
	for _, l := range r.GetServing() {
		out = append(out, l.GetNodes()...)
	}
	slices.Sort(out)
	return out
}
