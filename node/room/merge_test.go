package room

import (
	"testing"

	"maille/node/room/exchange"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
)

// A provisional room merges into another node's instance, and then into the instance recorded by Raft. Its participant
// stays connected and receives the new room sid and a new token.
func TestProvisionalRoomMerges(t *testing.T) {
	s := newTestRoomFor(t, &meshpb.Room{Name: "standup", Sid: "RM_5", Settings: new(meshpb.RoomSettings)})
	ann := s.join("ann")
	sidAt(t, ann)
	renamed := func(sid string, epoch uint64) {
		t.Helper()
		ann.await(t, "update with "+sid, func(m *livekit.SignalResponse) bool { return m.GetRoomUpdate().GetRoom().GetSid() == sid })
		ann.await(t, "token", func(m *livekit.SignalResponse) bool { return m.GetRefreshToken() != "" })
		if s.room.Sid() != sid || s.room.Epoch() != epoch {
			t.Errorf("room %s at epoch %d, want %s at %d", s.room.Sid(), s.room.Epoch(), sid, epoch)
		}
	}
	hello := func(sid string, epoch uint64) {
		_ = s.room.call(func() {
			s.room.exchange.Receive("lyon", &roompb.RoomMessage{RoomSid: sid, Epoch: epoch, Body: &roompb.RoomMessage_Want{Want: new(roompb.SnapshotRequest)}})
		})
	}
	hello("RM_7", 0) // the other instance merges into this one
	if s.room.Sid() != "RM_5" {
		t.Errorf("joined %s", s.room.Sid())
	}
	hello("RM_3", 0)
	renamed("RM_3", 0)
	s.room.Place(&meshpb.Room{Name: "standup", Sid: "RM_9", Epoch: 4, Settings: new(meshpb.RoomSettings)})
	renamed("RM_9", 4)
	hello("RM_1", 5) // no merge: Raft closes a room before it opens another instance
	hello("RM_1", 0)
	if s.room.Sid() != "RM_9" {
		t.Errorf("joined %s", s.room.Sid())
	}
	if n := s.room.Info().NumParticipants; n != 1 {
		t.Errorf("%d participants", n)
	}
}

// When two different instances meet, at most one of them merges into the other, so that they end up as the same instance.
func TestInstanceOrderIsAntisymmetric(t *testing.T) {
	all := []exchange.Instance{{Sid: "a"}, {Sid: "b"}, {Sid: "a", Epoch: 1}, {Sid: "c", Epoch: 2}}
	for _, x := range all {
		for _, y := range all {
			if merge := x != y && (x.Epoch == 0 || y.Epoch == 0); x.Above(y) && y.Above(x) || (x.Above(y) || y.Above(x)) != merge {
				t.Errorf("%v above %v: %v, and the other way round: %v", x, y, x.Above(y), y.Above(x))
			}
		}
	}
}
