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
	last     []*meshpb.Room // rooms in the previous state, sorted by name; initially nil
}

func (l *lifecycle) follow(s *state.State) {
	before, after := l.last, slices.AppendSeq(make([]*meshpb.Room, 0, s.NumRooms()), s.Rooms())
	l.last = after
	if before == nil || !l.isLeader() {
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
