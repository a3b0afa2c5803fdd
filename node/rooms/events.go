package rooms

import (
	"slices"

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
	last     []*meshpb.Room // rooms in the previous state, sorted by name
}

// newLifecycle returns a lifecycle that publishes the changes after stored, the state found on disk at startup.
func newLifecycle(stored *state.State, isLeader func() bool, events *feature.Events) *lifecycle {
	return &lifecycle{isLeader: isLeader, events: events, replayed: stored.Index(), last: slices.Collect(stored.Rooms())}
}

func (l *lifecycle) follow(s *state.State) {
	if s.Index() <= l.replayed {
		return
	}
	before, after := l.last, slices.AppendSeq(make([]*meshpb.Room, 0, s.NumRooms()), s.Rooms())
	l.last = after
	if !l.isLeader() {
		return
	}
	for len(before)+len(after) > 0 {
		switch {
		case len(after) == 0 || len(before) > 0 && before[0].Name < after[0].Name:
			l.publish(events.RoomFinished, before[0])
			before = before[1:]
		case len(before) == 0 || after[0].Name < before[0].Name:
			l.publish(events.RoomStarted, after[0])
			after = after[1:]
		default:
			if before[0].Sid != after[0].Sid {
				l.publish(events.RoomFinished, before[0])
				l.publish(events.RoomStarted, after[0])
			}
			before, after = before[1:], after[1:]
		}
	}
}

func (l *lifecycle) publish(name string, record *meshpb.Room) {
	l.events.Publish(&livekit.WebhookEvent{Event: name, Id: events.ID(name, record.Sid), Room: room.Describe(record)})
}
