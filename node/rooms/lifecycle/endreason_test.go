package lifecycle

import (
	"maps"
	"testing"
	"time"

	"maille/node/feature"
	"maille/placement"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestRoomFinishedHasItsReason(t *testing.T) {
	got, events := make(map[string]string), new(feature.Events)
	events.Subscribe(func(e *livekit.WebhookEvent) { got[e.Event+" "+e.Room.Name] = e.RoomEndReason.String() })
	s := state.New().WithEntries([]*meshpb.Entry{{Key: state.DeletedRoomPrefix + "RM_deleted"}})
	r := newRooms("paris", s, events, new(disk), saved{})
	apply := func(c *meshpb.Command) {
		s, _ = state.Apply(s, c)
		r.follow(s, "paris", time.Unix(1, 0))
	}
	for _, name := range []string{"idle", "deleted"} {
		apply(&meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{Name: name, Sid: "RM_" + name, Region: "paris", Node: "paris"}}})
		apply(placement.CloseCommand(s.Room(name)))
	}
	want := map[string]string{
		"room_started idle": "ROOM_END_UNKNOWN", "room_finished idle": "ROOM_END_IDLE_TIMEOUT",
		"room_started deleted": "ROOM_END_UNKNOWN", "room_finished deleted": "ROOM_END_API_DELETE",
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
