package lifecycle

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"maille/node/feature"
	"maille/node/room"
	"maille/node/room/events"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// handoverTimeout is how long a node that has lost the leadership may take to apply the commands that it committed.
const handoverTimeout = 5 * time.Second

// rooms publishes room_started and room_finished. The leader publishes the changes that it applies, and the other nodes
// witness them.
type rooms struct {
	self   string
	events *feature.Events
	disk   *disk

	mu sync.Mutex // guards the fields below
	// stored is the state that a restarted node applies again, or nil once it has. It can be elected before that.
	stored *state.State
	// open holds the rooms that have started, by name.
	open map[string]*meshpb.Room
	last *state.State
	// leader is the last known leader, and ledAt is when that was last this node.
	leader string
	ledAt  time.Time
}

func newRooms(self string, stored *state.State, events *feature.Events, d *disk, s saved) *rooms {
	r := &rooms{self: self, events: events, disk: d, stored: stored, open: make(map[string]*meshpb.Room), last: state.New()}
	if s.crashed { // the stored state can include commands that no node has applied yet
		for _, record := range s.rooms {
			r.open[record.Name] = record
		}
		return r
	}
	for _, record := range s.rooms {
		r.set(record.Name, nil)
	}
	for record := range stored.Rooms() {
		r.set(record.Name, record)
	}
	return r
}

// set records that a room has started, or that it has finished if record is nil.
func (r *rooms) set(name string, record *meshpb.Room) {
	if delete(r.open, name); record != nil {
		r.open[name] = record
		record = &meshpb.Room{Name: name, Sid: record.Sid, Epoch: record.Epoch, CreatedMs: record.CreatedMs}
	}
	r.disk.save(roomPrefix+name, record)
}

// observe records the current leader, which is empty during an election.
func (r *rooms) observe(leader string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.leader = cmp.Or(leader, r.leader); r.leader == r.self {
		r.ledAt = now
	}
}

func (r *rooms) follow(s *state.State, leader string, now time.Time) {
	r.observe(leader, now)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stored != nil {
		if s.Index() < r.stored.Index() {
			return
		}
		r.stored = nil
		for name := range r.open {
			r.change(name, s, now)
		}
	}
	for before, after := range s.ChangedRooms(r.last) {
		r.change(cmp.Or(before, after).Name, s, now)
	}
	r.last = s
}

func (r *rooms) change(name string, s *state.State, now time.Time) {
	before, after := r.open[name], s.Room(name)
	if before.GetSid() == after.GetSid() && before.GetEpoch() == after.GetEpoch() {
		if after != nil {
			r.open[name] = after
		}
		return
	}
	if before != nil {
		finished := roomEvent(events.RoomFinished, before)
		finished.RoomEndReason = endReason(before, s)
		r.emit(finished, now)
	}
	if after != nil && (r.leader == r.self || now.Sub(time.UnixMilli(after.CreatedMs)) < events.RepeatWindow) {
		r.emit(roomEvent(events.RoomStarted, after), now)
	}
	r.set(name, after)
}

// endReason relies on a deletion committing its tombstone before it removes the record. Only a deletion past the quota
// of tombstones has none.
func endReason(record *meshpb.Room, s *state.State) livekit.RoomEndReason {
	if s.RoomDeleted(record.Sid) {
		return livekit.RoomEndReason_ROOM_END_API_DELETE
	}
	return livekit.RoomEndReason_ROOM_END_IDLE_TIMEOUT
}

func roomEvent(name string, record *meshpb.Room) *livekit.WebhookEvent {
	// The ID includes the epoch, because a room that timed out behind a partition starts again with the same sid.
	return &livekit.WebhookEvent{Event: name, Id: events.ID(name, fmt.Sprint(record.Sid, " ", record.Epoch)), Room: room.Describe(record)}
}

func (r *rooms) emit(e *livekit.WebhookEvent, now time.Time) {
	switch {
	case r.leader == r.self:
		r.events.Publish(e)
	case now.Sub(r.ledAt) < handoverTimeout: // the new leader may have applied the change as a follower
		r.events.Witness(e, r.self)
	default:
		r.events.Witness(e, r.leader)
	}
}
