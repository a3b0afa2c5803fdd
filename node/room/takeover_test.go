package room

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"maille/bench/sim"
	"maille/node/auth"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// When a node ends a session it also closes the peer connections, so the client must rejoin, even if its token still
// refers to that session.
func TestResumeOfEndedSessionIsRefused(t *testing.T) {
	s := newTestRoom(t)
	sid := sidAt(t, s.join("ann"))
	s.join("bob").await(t, "join", isJoin)
	err := s.room.call(func() {
		s.room.remove(s.room.local["ann"], livekit.DisconnectReason_CLIENT_INITIATED, livekit.LeaveRequest_DISCONNECT)
	})
	if err != nil {
		t.Fatal(err)
	}
	d := s.join("ann", func(j *signal.Join) {
		j.Reconnect, j.ParticipantSid = true, sid
		j.Claims.Session = &auth.Session{Room: s.room.Sid(), Sid: sid, Version: 1}
		j.Client = &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: "chrome"}
	})
	d.await(t, "leave", isLeave(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT))
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.received[0].GetLeave() == nil {
		t.Fatalf("first message is %v, want leave", d.received[0])
	}
}

// A client that was asked to migrate may close its connections to the old node before the new node has reported the
// participant. The participant stays in the roster, but cannot resume on the old node.
func TestMigratingClientClosesOldConnections(t *testing.T) {
	s := newTestRoom(t)
	chrome := func(j *signal.Join) { j.Client = &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: "chrome"} }
	sid := sidAt(t, s.join("ann", chrome))
	bob := s.join("bob")
	sidAt(t, bob)
	held := false
	if err := s.room.call(func() {
		ann := s.room.local["ann"]
		s.room.Sessions.migrate(ann)
		ann.connectionState(livekit.SignalTarget_SUBSCRIBER, rtc.Closed, rtc.ErrLost)
		held = s.room.local["ann"] == ann && s.room.roster.Get("ann") != nil
	}); err != nil {
		t.Fatal(err)
	}
	if !held {
		t.Error("the room removed a migrating participant")
	}
	again := s.join("ann", chrome, func(j *signal.Join) { j.Reconnect, j.ParticipantSid = true, sid })
	again.await(t, "leave", isLeave(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT))
}

// A client may lose its socket again before its sync_state has arrived. The node's first offer must still contain the
// client's m-lines.
func TestSecondResumeBeforeSyncState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		resume := func(j *signal.Join) {
			j.Reconnect, j.ParticipantSid = true, "PA_ann"
			j.Claims.Session = &auth.Session{Room: "RM_1", Sid: "PA_ann", Version: 1, Layout: "avdv"}
			j.Client = &livekit.ClientInfo{Sdk: livekit.ClientInfo_SWIFT, Protocol: 16}
		}
		s.join("ann", resume)
		synctest.Wait()
		offer := s.join("ann", resume).await(t, "offer", func(m *livekit.SignalResponse) bool { return m.GetOffer() != nil })
		if n := strings.Count(offer.GetOffer().Sdp, "\nm="); n != 4 {
			t.Errorf("the offer has %d m-lines, want 4", n)
		}
	})
}

// newSimulatedRoom is newTestRoom for a synctest bubble.
func newSimulatedRoom(t *testing.T) *testRoom { return newRoomOn(t, sim.New(1)) }

func newRoomOn(t *testing.T, network *sim.Network) *testRoom {
	s, engine := &testRoom{t: t}, simulatedEngine(t, network)
	record := &meshpb.Room{Name: "standup", Sid: "RM_1", Epoch: 1, Settings: new(meshpb.RoomSettings)}
	s.room = New(&loneNode{engine: engine, refused: &s.faults}, record, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { s.room.Close(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT) })
	return s
}

// simulatedEngine returns an engine at 10.0.0.1:7882. The network is closed when the test ends.
func simulatedEngine(t *testing.T, network *sim.Network) *rtc.Engine {
	t.Cleanup(func() { network.Close() })
	udp, _ := network.Host("node", "", "10.0.0.1").ListenPacket("udp4", "10.0.0.1:7882")
	engine, err := rtc.NewEngine(rtc.Config{UDP: udp, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { engine.Close() })
	return engine
}
