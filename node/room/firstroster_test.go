package room

import (
	"log/slog"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
)

// resumeAnn resumes Ann's session from another node, without waiting for the takeover.
func (s *testRoom) resumeAnn(sdk livekit.ClientInfo_SDK, change ...func(*signal.Join)) *clientSocket {
	return s.join("ann", func(j *signal.Join) {
		j.Reconnect, j.ParticipantSid, j.SinglePC = true, "PA_ann", true
		j.Claims.Session = &auth.Session{Room: "RM_1", Sid: "PA_ann", Version: 1, DataChoices: map[string]int64{}}
		j.Client = &livekit.ClientInfo{Sdk: sdk, Protocol: 17}
		j.SyncState = &livekit.SyncState{Answer: audioSDP("answer", "a=inactive")}
		for _, f := range change {
			f(j)
		}
	})
}

// firstRoster returns the others that Ann was told about before the RoomUpdate, which precedes any SDP.
func firstRoster(d *clientSocket) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	listed := make(map[string]bool)
	for _, m := range d.received {
		if m.GetRoomUpdate() != nil {
			break
		}
		for _, info := range m.GetUpdate().GetParticipants() {
			listed[info.Identity] = true
		}
	}
	delete(listed, "ann")
	return slices.Sorted(maps.Keys(listed))
}

// The node with the whole meeting has crashed. Ann resumes on a node that has only Bob's tombstone, and he never does.
func TestFirstRosterHasThoseWhoMayResume(t *testing.T) {
	for sdk, want := range map[livekit.ClientInfo_SDK][]string{
		livekit.ClientInfo_PYTHON: {"bob"},
		livekit.ClientInfo_SWIFT:  nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSimulatedRoom(t)
			bob := &roompb.Member{
				Info: &livekit.ParticipantInfo{Identity: "bob", Sid: "PA_bob"}, History: new(roompb.History),
			}
			_ = s.room.call(func() { s.room.roster.Bury([]*roompb.Tombstone{{Member: bob, Node: "lyon"}}) })
			ann := s.resumeAnn(sdk)
			synctest.Wait()
			if got := firstRoster(ann); !slices.Equal(got, want) {
				t.Errorf("%v: the first roster has %v, want %v", sdk, got, want)
			}
			ann.await(t, "Bob's departure", func(m *livekit.SignalResponse) bool {
				return slices.ContainsFunc(m.GetUpdate().GetParticipants(), func(p *livekit.ParticipantInfo) bool {
					return p.Sid == "PA_bob" && p.State == livekit.ParticipantInfo_DISCONNECTED
				})
			})
		})
	}
}

// Ann resumes on a node that has just opened the room. Bob's node is far away, or does not answer.
func TestFirstRosterAwaitsOtherNodes(t *testing.T) {
	for delay, want := range map[time.Duration][]string{300 * time.Millisecond: {"bob"}, 2 * peerSyncTimeout: nil} {
		synctest.Test(t, func(t *testing.T) {
			s, engine := &testRoom{t: t}, simulatedEngine(t, sim.New(1))
			s.room = New(&gossipNode{loneNode: loneNode{engine: engine, refused: &s.faults}}, &meshpb.Room{
				Name: "standup", Sid: "RM_1", Epoch: 1, Settings: new(meshpb.RoomSettings),
				Serving: map[string]*meshpb.NodeList{"cayenne": {Nodes: []string{"cayenne"}}},
			}, slog.New(slog.DiscardHandler))
			defer s.room.Close(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
			ann := s.resumeAnn(livekit.ClientInfo_PYTHON)
			time.Sleep(delay)
			s.reportSpeakers("cayenne", 1, "bob")
			ann.await(t, "RoomUpdate", func(m *livekit.SignalResponse) bool { return m.GetRoomUpdate() != nil })
			if got := firstRoster(ann); !slices.Equal(got, want) {
				t.Errorf("with a report after %v, the first roster has %v, want %v", delay, got, want)
			}
		})
	}
}
