package room

import (
	"testing"

	"maille/node/auth"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
)

// A client that disconnects before its first request is never announced. A receive-only client that sends no requests
// is announced once its media connects.
func TestAbandonedJoinIsNotAnnounced(t *testing.T) {
	s := newTestRoom(t)
	ann := s.join("ann")
	sidAt(t, ann)
	of := func(identity string) func(m *livekit.SignalResponse) bool {
		return func(m *livekit.SignalResponse) bool {
			for _, p := range m.GetUpdate().GetParticipants() {
				if p.Identity == identity {
					return true
				}
			}
			return false
		}
	}
	silent := func(identity string) *clientSocket {
		d := silentSocket()
		s.run(&signal.Join{
			Room: "standup", Identity: identity, AutoSubscribe: true, Client: &livekit.ClientInfo{Protocol: Protocol},
			Claims: &auth.Claims{Identity: identity, Video: &auth.Grants{RoomJoin: true, Room: "standup"}},
		}, d)
		d.await(t, "join", isJoin)
		return d
	}
	silent("ghost").Close(1001, "")
	silent("listener")
	_ = s.room.call(func() {
		s.room.local["listener"].connectionState(livekit.SignalTarget_SUBSCRIBER, rtc.Connected, nil)
		s.room.updates.send(s.room.participantView.Due(s.room.env.Now().Add(waitTimeout)))
	})
	ann.await(t, "listener", of("listener"))
	_ = s.room.call(func() {
		if members := (peers{s.room}).Members(); len(members) != 2 {
			t.Errorf("the snapshot for other nodes has %d members, want ann and the listener", len(members))
		}
		s.room.remove(s.room.local["ghost"], livekit.DisconnectReason_SIGNAL_CLOSE, livekit.LeaveRequest_RECONNECT)
		s.room.updates.send(s.room.participantView.Due(s.room.env.Now().Add(2 * waitTimeout)))
	})
	if n := ann.count(of("ghost")); n > 0 {
		t.Errorf("ann received %d updates about the abandoned join, want 0", n)
	}
}
