package policy

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"maille/mesh/view"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const (
	// A move takes further meetings until it has moveShare of the node's streams or moveParticipants. That relieves a node
	// noticeably without emptying it, and takes about 5 s.
	moveShare        = 1. / 3
	moveParticipants = 100
	// demandMargin allows for the demand that a saturated node cannot measure. With it, an idle node of the same size fits
	// half of that node's load, but not a meeting that saturates it alone.
	demandMargin = 1.5
	// maxTargets limits the nodes that one attempt considers, because each costs a placement for every meeting.
	// Further nodes are considered only for the rooms that they already serve.
	maxTargets = 3
	// newTargetMargin is how much cheaper than a room's other nodes a node must be to be added. Views differ slightly, so
	// nodes of similar cost would split the clients.
	newTargetMargin = newNodeCost / 2
)

// The reasons why Plan finds no move. Operators read them.
var (
	ErrMixedReleases = errors.New("some nodes are starting or run an older release")
	ErrNoCapacity    = errors.New("no nearby node has spare capacity")
	ErrNoMeeting     = errors.New("no meeting is eligible for the nodes with spare capacity")
)

// Meeting is the part of a room that is on the overloaded node.
type Meeting struct {
	// Record is nil if the room is not committed.
	Record *meshpb.Room
	// Movable counts the participants who can move, and Rejoining those among them who need a new session for it. Fixed
	// counts the other participants and the recordings, which stay and are relayed to.
	Movable, Rejoining, Fixed int
	// Streams is proportional to the meeting's load.
	Streams int
}

// disruption is the share of a meeting that does not move seamlessly.
func (m Meeting) disruption() float64 {
	return float64(m.Rejoining+m.Fixed) / float64(m.Movable+m.Fixed)
}

// Move is an offer and the node to send it to.
type Move struct {
	To    view.Node
	Offer *meshpb.MoveOffer
}

// Plan returns alternative moves away from the node v.Self, best first. meetings lists all meetings on that node.
func (m *Mover) Plan(now time.Time, v view.Snapshot, meetings []Meeting) ([]Move, error) {
	// Any node may place a returning client, and an older one would send it back.
	if slices.ContainsFunc(v.Nodes, func(n view.Node) bool { return n.State != view.Left && n.Load.CPUPool == 0 }) {
		return nil, ErrMixedReleases
	}
	self, _ := v.Node(v.Self)
	streams := 0
	for _, meeting := range meetings {
		streams += meeting.Streams
	}
	meetings = m.candidates(now, v.Self, meetings)
	var moves []Move
	s, targets := findStrained(v), 0
	for _, row := range Explain(v, nil, Request{Room: v.Self, Region: self.Region, Avoid: []string{v.Self}}) {
		to, _ := v.Node(row.Node)
		if !row.Eligible() || !s.relieves(v, self, to) || len(moves) == maxTargets {
			continue
		}
		candidates := meetings
		if targets++; targets > maxTargets {
			candidates = slices.DeleteFunc(slices.Clone(meetings), func(c Meeting) bool {
				_, serves := state.Serving(c.Record, to.Name)
				return !serves
			})
		}
		if offer := m.offer(v, to, candidates, streams); len(offer.Rooms) > 0 {
			moves = append(moves, Move{to, offer})
		}
	}
	switch {
	case targets == 0:
		return nil, ErrNoCapacity
	case len(moves) == 0:
		return nil, ErrNoMeeting
	}
	return moves, nil
}

func (m *Mover) history(room *meshpb.Room) moveHistory {
	return m.histories[roomInstance{room.GetName(), room.GetEpoch()}]
}

// candidates returns the meetings that may move: the least disrupted first, and among those the largest.
func (m *Mover) candidates(now time.Time, self string, meetings []Meeting) []Meeting {
	meetings = slices.DeleteFunc(slices.Clone(meetings), func(c Meeting) bool {
		h := m.history(c.Record)
		return c.Record == nil || c.Streams == 0 || c.Movable <= c.Fixed || now.Before(h.restUntil) || slices.Contains(h.left, self)
	})
	slices.SortStableFunc(meetings, func(a, b Meeting) int {
		return cmp.Or(cmp.Compare(a.disruption(), b.disruption()), cmp.Compare(b.Streams, a.Streams))
	})
	return meetings
}

// offer selects the candidates for one node. streams is the total on the sending node.
func (m *Mover) offer(v view.Snapshot, to view.Node, candidates []Meeting, streams int) *meshpb.MoveOffer {
	offer, taken := new(meshpb.MoveOffer), 0
	for _, c := range candidates {
		share := float64(taken+c.Streams) / float64(streams)
		cores, bitsOut := share*m.peakCores*demandMargin, share*m.peakBitsOut*demandMargin
		left := append(slices.Clone(m.history(c.Record).left), v.Self)
		if slices.Contains(left, to.Name) || !fits(to.Load, cores, bitsOut) || !attracts(v, c.Record, to, left) {
			continue
		}
		taken += c.Streams
		offer.Rooms = append(offer.Rooms, &meshpb.OfferedRoom{Name: c.Record.Name, Epoch: c.Record.Epoch, Left: left})
		offer.Participants += uint32(c.Movable)
		offer.Cores, offer.BitsOut = cores, bitsOut
		if share >= moveShare || offer.Participants >= moveParticipants {
			break
		}
	}
	return offer
}

// fits reports whether a node keeps its reserve for failover under an additional load.
func fits(l view.Load, cores, bitsOut float64) bool {
	l.CPU += cores / l.Cores
	l.BitsOut += bitsOut
	return Utilisation(l) < FullUtilisation
}

// attracts reports whether placement will send a room's clients from v.Self to a node, once that node serves the room.
// The clients may be in the region of any node that the room has left.
func attracts(v view.Snapshot, room *meshpb.Room, to view.Node, left []string) bool {
	if !state.Allowed(room.Settings, to.Region) {
		return false
	}
	nodes, margin := state.ServingNodes(room), 0.0
	if !slices.Contains(nodes, to.Name) {
		nodes, margin = append(nodes, to.Name), newTargetMargin
	}
	// Explain takes the nodes' regions from v, so one list is enough.
	after := &meshpb.Room{Settings: room.Settings, Serving: map[string]*meshpb.NodeList{to.Region: {Nodes: nodes}}}
	for _, name := range left {
		if from, ok := v.Node(name); ok {
			rows := Explain(v, after, Request{Room: room.Name, Region: from.Region, Avoid: []string{v.Self}})
			rival := func(r Row) bool { return r.Eligible() && r.Serves && r.Cost() < rows[0].Cost()+margin }
			if rows[0].Node != to.Name || slices.ContainsFunc(rows[1:], rival) {
				return false
			}
		}
	}
	return true
}
