package policy

import (
	"maps"
	"slices"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

const (
	// shortageDelay is how long a node sheds video before placement avoids it. A burst of joins or keyframes is shorter.
	shortageDelay = 3 * time.Second
	// shortageRetention is how long placement then keeps avoiding it. A node looks healthy as soon as its meetings leave,
	// and remains assigned to their rooms for about this long.
	shortageRetention = 90 * time.Second
	// moveDelay is how long a node sheds video before each move. A move interrupts media briefly, so it pays only if the
	// shortage lasts.
	moveDelay = 15 * time.Second
	// restInterval is the minimum time between two moves of a meeting.
	restInterval = 5 * time.Minute
	// After accepting an offer, a node refuses others until its advertised load, a 10 s average, includes the new
	// participants. arrivalInterval is twice the time that the sender takes for each of them.
	reservationTimeout = 15 * time.Second
	arrivalInterval    = 100 * time.Millisecond
	// maxReservedParticipants limits a reservation to a few minutes, whatever an offer claims.
	maxReservedParticipants = 2000
)

// Sample describes a node during one interval.
type Sample struct {
	Interval time.Duration
	// Shortage is set if the node visibly reduces video quality.
	Shortage view.Shortage
	// Cores and BitsOut (in bit/s) are what the node uses.
	Cores, BitsOut float64
}

// Mover is one node's state for moving meetings away from overloaded nodes, as sender and as receiver. The zero value is
// ready to use. It is not safe for concurrent use.
//
// Meetings cannot oscillate, because each carries the list of the nodes that it has left. It is never sent to one of
// them, and no node sends it twice.
type Mover struct {
	// pressure is the time spent shedding. It falls slowly, because a node under constant load keeps trying to shed less.
	pressure time.Duration
	// peakCores and peakBitsOut are the highest usage since just before the shedding, which hides the demand.
	peakCores, peakBitsOut float64

	shortage      view.Shortage
	shortageUntil time.Time
	reservedUntil time.Time
	histories     map[roomInstance]moveHistory
}

type roomInstance struct {
	name  string
	epoch uint64
}

type moveHistory struct {
	left      []string
	restUntil time.Time
}

// Observe takes the next sample, and returns the value to advertise as view.Load.Shedding.
func (m *Mover) Observe(now time.Time, s Sample) view.Shortage {
	if s.Shortage == view.NoShortage {
		m.pressure = max(m.pressure-s.Interval/2, 0)
	} else if m.pressure = min(m.pressure+s.Interval, moveDelay); m.pressure >= shortageDelay {
		m.shortage, m.shortageUntil = s.Shortage, now.Add(shortageRetention)
	}
	if m.pressure == 0 {
		m.peakCores, m.peakBitsOut = 0, 0
	}
	m.peakCores, m.peakBitsOut = max(m.peakCores, s.Cores), max(m.peakBitsOut, s.BitsOut)
	if !now.Before(m.shortageUntil) {
		m.shortage = view.NoShortage
	}
	return m.shortage
}

// Due reports whether the node is shedding, and has done so for long enough to move meetings.
func (m *Mover) Due() bool { return m.pressure >= moveDelay }

// Accept reports whether the node v.Self takes the offered meetings, and if so reserves it for them. Senders decide on
// gossip that is seconds old, so several may choose the same node.
func (m *Mover) Accept(now time.Time, v view.Snapshot, offer *meshpb.MoveOffer) bool {
	self, _ := v.Node(v.Self)
	if m.pressure > 0 || now.Before(m.reservedUntil) || !findStrained(v).hasCapacity(self) || !fits(self.Load, offer.Cores, offer.BitsOut) {
		return false
	}
	m.reservedUntil = now.Add(reservationTimeout + time.Duration(min(offer.Participants, maxReservedParticipants))*arrivalInterval)
	m.remember(now, offer.Rooms)
	return true
}

// Sent records the end of a move, in which the given rooms have left. The next move waits for the effect of this one.
func (m *Mover) Sent(now time.Time, rooms []*meshpb.OfferedRoom) {
	m.pressure, m.peakCores, m.peakBitsOut = 0, 0, 0
	m.remember(now, rooms)
}

// Noticed records another node's move of rooms that this node serves too, because placement may have sent some of the
// clients here. A node that has long been shedding has received none, and must not wait with its own move.
func (m *Mover) Noticed(now time.Time, rooms []*meshpb.OfferedRoom) {
	if m.pressure < moveDelay/2 {
		m.remember(now, rooms)
	}
}

func (m *Mover) remember(now time.Time, rooms []*meshpb.OfferedRoom) {
	if m.histories == nil {
		m.histories = make(map[roomInstance]moveHistory)
	}
	for _, r := range rooms {
		id := roomInstance{r.Name, r.Epoch}
		left := slices.Concat(m.histories[id].left, r.Left)
		slices.Sort(left)
		m.histories[id] = moveHistory{slices.Compact(left), now.Add(restInterval)}
	}
}

// Prune forgets the rooms that have closed. lookup returns a room's record, or nil. Recent moves are kept, because this
// node's records may lag behind the sender's.
func (m *Mover) Prune(now time.Time, lookup func(name string) *meshpb.Room) {
	maps.DeleteFunc(m.histories, func(id roomInstance, h moveHistory) bool {
		return now.After(h.restUntil) && lookup(id.name).GetEpoch() != id.epoch
	})
}
