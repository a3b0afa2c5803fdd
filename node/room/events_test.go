package room

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Link, node and placement changes are reported to all rooms from shared goroutines, so reporting must not block on a
// busy room.
func TestEventsDoNotBlockOnBusyRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		record := &meshpb.Room{Name: "standup", Sid: "RM_1", Epoch: 1, Settings: new(meshpb.RoomSettings)}
		r := New(&loneNode{}, record, slog.New(slog.DiscardHandler))
		gate := make(chan struct{})
		r.post(func() { <-gate })
		synctest.Wait()
		for len(r.inbox) < cap(r.inbox) {
			r.post(func() {})
		}
		reported := make(chan struct{})
		go func() {
			defer close(reported)
			r.LinkChanged("lyon")
			r.LinkChanged("lyon")
			r.NodeGone("lyon")
			r.Place(&meshpb.Room{Name: "standup", Sid: "RM_1", Epoch: 1, Settings: &meshpb.RoomSettings{Metadata: "new"}})
		}()
		synctest.Wait()
		select {
		case <-reported:
		default:
			t.Error("reporting events blocked on the room's loop")
		}
		close(gate)
		synctest.Wait()
		if got := r.exchange.Record().GetSettings().GetMetadata(); got != "new" {
			t.Errorf("the room has the record %q, want the new one", got)
		}
		r.Close(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
	})
}
