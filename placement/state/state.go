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
// New commands, and new fields that affect Apply's decisions, belong to a new store format. The leader proposes
// SetFormat only after every server in the Raft configuration has reported that it is ready, and until then Apply
// rejects the new commands as an older node does. Fields that Apply only stores, such as room settings, can be added at
// any time, because older versions preserve them.
package state

import (
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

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
	rooms []*meshpb.Room       // sorted by name
	nodes []*meshpb.NodeRecord // sorted by name
	bytes int                  // encoded size of rooms, without framing

	largeBytes, largeRooms int // see Usage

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
func (s *State) Room(name string) *meshpb.Room {
	if i, ok := s.findRoom(name); ok {
		return s.rooms[i]
	}
	return nil
}

// NumRooms returns the number of rooms.
func (s *State) NumRooms() int { return len(s.rooms) }

// Rooms yields all rooms in name order.
func (s *State) Rooms() iter.Seq[*meshpb.Room] { return slices.Values(s.rooms) }

// Node returns the record of the named node, or nil.
func (s *State) Node(name string) *meshpb.NodeRecord {
	if i, ok := s.findNode(name); ok {
		return s.nodes[i]
	}
	return nil
}

// Nodes yields all node records in name order.
func (s *State) Nodes() iter.Seq[*meshpb.NodeRecord] { return slices.Values(s.nodes) }

func (s *State) findRoom(name string) (int, bool) {
	return slices.BinarySearchFunc(s.rooms, name, func(r *meshpb.Room, name string) int {
		return strings.Compare(r.GetName(), name)
	})
}

func (s *State) findNode(name string) (int, bool) {
	return slices.BinarySearchFunc(s.nodes, name, func(n *meshpb.NodeRecord, name string) int {
		return strings.Compare(n.GetName(), name)
	})
}

// withRoom returns a copy of s that contains r, replacing any room of the same name.
func (s *State) withRoom(r *meshpb.Room) *State {
	next := *s
	next.rooms = put(s.rooms, r, (*meshpb.Room).GetName)
	next.bytes += proto.Size(r) - proto.Size(s.Room(r.GetName()))
	next.countLarge(s.Room(r.GetName()), -1)
	next.countLarge(r, 1)
	return &next
}

func (s *State) withoutRoom(name string) *State {
	next := *s
	i, _ := s.findRoom(name)
	next.bytes -= proto.Size(s.rooms[i])
	next.countLarge(s.rooms[i], -1)
	next.rooms = slices.Concat(s.rooms[:i], s.rooms[i+1:])
	return &next
}

func (s *State) withNode(n *meshpb.NodeRecord) *State {
	next := *s
	next.nodes = put(s.nodes, n, (*meshpb.NodeRecord).GetName)
	return &next
}

func (s *State) withoutNode(name string) *State {
	next := *s
	i, _ := s.findNode(name)
	next.nodes = slices.Concat(s.nodes[:i], s.nodes[i+1:])
	return &next
}

// put returns a copy of sorted with v inserted, replacing any item of the same name. With 10,000 rooms it copies 80 kB
// of pointers per command.
func put[T any](sorted []*T, v *T, name func(*T) string) []*T {
	i, ok := slices.BinarySearchFunc(sorted, name(v), func(t *T, n string) int {
		return strings.Compare(name(t), n)
	})
	if ok {
		out := slices.Clone(sorted)
		out[i] = v
		return out
	}
	out := make([]*T, 0, len(sorted)+1)
	out = append(out, sorted[:i]...)
	out = append(out, v)
	return append(out, sorted[i:]...)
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
