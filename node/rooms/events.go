package rooms

import (
	"maille/node/feature"
	"maille/node/room"
	"maille/node/room/events"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// lifecycle publishes the room_started and room_finished events. Every node follows the Raft state, but only the leader
// publishes events, because it commits the changes.
type lifecycle struct {
	isLeader func() bool
	events   *feature.Events
	// replayed is the index up to which the states are history, which a restarted node applies again. It can be elected
	// before it has finished.
	replayed uint64
	last     *state.State
}

// newLifecycle returns a lifecycle that publishes the changes after stored, the state found on disk at startup.
func newLifecycle(stored *state.State, isLeader func() bool, events *feature.Events) *lifecycle {
	return &lifecycle{isLeader: isLeader, events: events, replayed: stored.Index(), last: stored}
}

func (l *lifecycle) follow(s *state.State) {
	if s.Index() <= l.replayed {
		return
	}
	last := l.last
	l.last = s
	if !l.isLeader() {
		return
	}
	for before, after := range s.ChangedRooms(last) {
		if before.GetSid() == after.GetSid() {
			continue
		}
		if before != nil {
			l.publish(events.RoomFinished, before)
		}
		if after != nil {
			l.publish(events.RoomStarted, after)
		}
	}
}

func (l *lifecycle) publish(name string, record *meshpb.Room) {
	l.events.Publish(&livekit.WebhookEvent{Event: name, Id: events.ID(name, record.Sid), Room: room.Describe(record)})
}
