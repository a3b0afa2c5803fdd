package room

import (
	"log/slog"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/auth"
	"maille/node/quality/connevent"
	"maille/node/room/events"
	"maille/node/room/media"
	"maille/node/rtc"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// faultyNode is a node that recovers panics, and raises them on request.
type faultyNode struct {
	*loneNode
	monitor *fault.Monitor
	crashed chan struct{}
	token   atomic.Value // identity for which Token panics
	events  atomic.Bool  // publishing an event panics
	panics  atomic.Int32 // sessions whose end was reported as a panic
}

func (n *faultyNode) Observe(e connevent.Event) {
	if e.Crash == connevent.Panic {
		n.panics.Add(1)
	}
}

func (n *faultyNode) Faults() *fault.Monitor { return n.monitor }
func (n *faultyNode) Crashed(*Room)          { close(n.crashed) }

func (n *faultyNode) Token(c *auth.Claims) string {
	if n.token.Load() == c.Identity {
		panic("a bug in Token")
	}
	return "token"
}

func (n *faultyNode) Events() *events.Log {
	return events.New(eventSink{n.loneNode, func() {
		if n.events.Load() {
			panic("a bug in Publish")
		}
	}})
}

func newFaultyRoom(t *testing.T) (*testRoom, *faultyNode) {
	s, log := &testRoom{t: t}, slog.New(slog.DiscardHandler)
	n := &faultyNode{loneNode: &loneNode{testEngine(t), &s.faults, &s.clock}, monitor: fault.NewMonitor(log), crashed: make(chan struct{})}
	s.room = New(n, &meshpb.Room{Name: "standup", Sid: "RM_1", Epoch: 1, Settings: new(meshpb.RoomSettings)}, log)
	t.Cleanup(func() {
		s.room.Close(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
		s.wg.Wait()
	})
	return s, n
}

var isRejoin = isLeave(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)

func TestPanicFailsOneUnit(t *testing.T) {
	for name, tt := range map[string]struct {
		kind   string
		inject func(*testing.T, *testRoom, *faultyNode)
	}{
		"join": {"session", func(t *testing.T, s *testRoom, n *faultyNode) {
			n.token.Store("ann")
			s.join("ann").await(t, "leave", isRejoin)
		}},
		"API call": {"session", func(t *testing.T, s *testRoom, n *faultyNode) {
			ann := s.join("ann")
			sidAt(t, ann)
			n.token.Store("ann")
			request := &livekit.UpdateParticipantRequest{Identity: "ann", Name: "Ann"}
			if _, err := s.room.API.UpdateParticipant(t.Context(), request); status.Code(err) != codes.Internal {
				t.Errorf("the call returned %v", err)
			}
			ann.await(t, "leave", isRejoin)
		}},
		"peer connection call": {"session", func(t *testing.T, s *testRoom, _ *faultyNode) {
			ann := s.join("ann")
			sidAt(t, ann)
			_ = s.room.call(func() { s.room.local["ann"].Do(func() { panic("a bug") }) })
			ann.await(t, "leave", isRejoin)
		}},
		"recorder": {"recording", func(t *testing.T, s *testRoom, _ *faultyNode) {
			ended := make(chan struct{})
			_, _ = s.room.AddRecorder(Recorder{
				Identity: "ann", Changed: func([]media.Recordable, []*livekit.ParticipantInfo) { panic("a bug") }, Ended: func() { close(ended) },
			})
			<-ended
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s, n := newFaultyRoom(t)
			sidAt(t, s.join("bob"))
			tt.inject(t, s, n)
			if s.room.holds("ann") || !s.room.holds("bob") || n.monitor.Counts()[tt.kind] == 0 || n.monitor.Counts()["room"] > 0 {
				t.Errorf("ann is present: %t, bob: %t; panics: %v", s.room.holds("ann"), s.room.holds("bob"), n.monitor.Counts())
			}
			if (n.panics.Load() == 1) != (tt.kind == "session") {
				t.Errorf("%d sessions ended as a crash", n.panics.Load())
			}
		})
	}
}

// A panic in shared state closes the room and makes its clients rejoin, even if every removal panics again.
func TestPanicClosesTheRoom(t *testing.T) {
	for name, inject := range map[string]func(*testRoom){
		"in the loop": func(s *testRoom) { s.room.post(func() { panic("a bug") }) },
		"in a roster change": func(s *testRoom) {
			_ = s.room.call(func() {
				p := s.room.local["ann"]
				_ = s.room.faults.guard(p, func() {
					p.connectionState(livekit.SignalTarget_SUBSCRIBER, rtc.Connected, nil)
				})
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, n := newFaultyRoom(t)
			var clients []*clientSocket
			for _, identity := range []string{"ann", "bob", "cat"} {
				clients = append(clients, s.join(identity))
				sidAt(t, clients[len(clients)-1])
				s.publish(identity, &livekit.TrackInfo{Sid: "TR_" + identity, Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
			}
			n.events.Store(true)
			inject(s)
			for _, d := range clients {
				d.await(t, "leave", isRejoin)
			}
			<-n.crashed
			if s.room.call(func() {}) == nil || n.monitor.Last().IsZero() {
				t.Error("the room is still open")
			}
			if <-s.room.Done(); n.panics.Load() != 3 {
				t.Errorf("%d of 3 sessions ended as a crash", n.panics.Load())
			}
		})
	}
}
