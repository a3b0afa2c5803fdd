package room

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/limits/overload"
	"maille/node/limits/rejection"
	"maille/node/limits/sizelimit"
	"maille/node/quality/connevent"
	"maille/node/room/delivery"
	"maille/node/room/events"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/track"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// testICE is the ICE server configuration of the test node.
var testICE = []*livekit.ICEServer{{Urls: []string{"turn:turn.example.org:3478", "turns:turn.example.org:443"}, Username: "u", Credential: "c"}}

// eventSink implements events.Node without a store or a disk.
type eventSink struct {
	*loneNode
	published func()
}

func (s eventSink) Publish(*livekit.WebhookEvent)       { s.published() }
func (eventSink) Repeat(*livekit.WebhookEvent)          {}
func (eventSink) Carried(events.Chat)                   {}
func (eventSink) Departed(events.Departure)             {}
func (eventSink) Witness(*livekit.WebhookEvent, string) {}
func (eventSink) Note(string) events.Note               { return events.Note{} }
func (eventSink) AddNote(string, events.Note)           {}
func (eventSink) Save(string, *livekit.WebhookEvent)    {}

// loneNode is a node without links.
type loneNode struct {
	engine  *rtc.Engine
	refused *rejection.Counts
	// stopped holds the frozen time, or nil if the clock is running.
	stopped *atomic.Pointer[time.Time]
}

func (a *loneNode) Self() string                                 { return "paris" }
func (a *loneNode) Region() string                               { return "paris" }
func (a *loneNode) Send(string, string, []byte) error            { return nil }
func (a *loneNode) Offer(string, string, []byte) error           { return nil }
func (a *loneNode) Linked(string) bool                           { return false }
func (a *loneNode) RegionOf(node string) string                  { return node }
func (a *loneNode) Draining(string) bool                         { return false }
func (a *loneNode) Standbys(*meshpb.Room) []string               { return nil }
func (a *loneNode) Responsive(node string) bool                  { return a.Linked(node) }
func (a *loneNode) Gateways(nodes []string) []string             { return nodes }
func (a *loneNode) Pull(string, string, *track.Track) Upstream   { return nil }
func (a *loneNode) Revoke(string, relay.TrackID)                 {}
func (a *loneNode) Engine() *rtc.Engine                          { return a.engine }
func (a *loneNode) Token(*auth.Claims) string                    { return "token" }
func (a *loneNode) Visited(uint64)                               {}
func (a *loneNode) Left(string, *livekit.ParticipantInfo)        {}
func (a *loneNode) RemoteUnmute() bool                           { return false }
func (a *loneNode) Limits() sizelimit.Set                        { return sizelimit.Set{} }
func (a *loneNode) Audio() config.Audio                          { return config.Audio{} }
func (a *loneNode) NodeAttribute() bool                          { return false }
func (a *loneNode) Events() *events.Log                          { return events.New(eventSink{a, func() {}}) }
func (a *loneNode) ICEServers(*auth.Claims) []*livekit.ICEServer { return testICE }
func (a *loneNode) Version() string                              { return "0.0.0" }
func (a *loneNode) RevokeTokens(*auth.Claims, time.Time)         {}
func (a *loneNode) Verify(string) (*auth.Claims, error)          { return nil, new(auth.Error) }
func (a *loneNode) TokenRevoked(*auth.Claims) bool               { return false }
func (a *loneNode) Forward(*Room, string, string, func())        {}
func (a *loneNode) Allows(string, string) bool                   { return true }
func (a *loneNode) Faults() *fault.Monitor                       { return nil }
func (a *loneNode) Crashed(*Room)                                {}
func (a *loneNode) Refuse(why rejection.Reason)                  { a.refused.Add(why) }
func (a *loneNode) Now() time.Time {
	if a.stopped != nil && a.stopped.Load() != nil {
		return *a.stopped.Load()
	}
	return time.Now()
}

func (a *loneNode) Isolated() bool                                                  { return false }
func (a *loneNode) Observe(connevent.Event)                                         {}
func (a *loneNode) DataBudget() *delivery.Budget                                    { return new(delivery.Budget) }
func (a *loneNode) Overload() *overload.Gate                                        { return nil }
func (a *loneNode) CPU() float64                                                    { return 0 }
func (a *loneNode) LinkRTT(string) time.Duration                                    { return 0 }
func (a *loneNode) LinkFailedWithin(string, time.Duration) bool                     { return false }
func (a *loneNode) Admit(string, []string) bool                                     { return true }
func (a *loneNode) AgreedNow() time.Time                                            { return a.Now() }
func (a *loneNode) OthersServing() bool                                             { return false }
func (a *loneNode) LimitPermission(*roompb.PermissionLimit, bool)                   {}
func (a *loneNode) PermissionLimits(*auth.Claims, string) []*roompb.PermissionLimit { return nil }
func (a *loneNode) Idle(*Room)                                                      {}
func (a *loneNode) ShareChanges(string, *roompb.Tombstone)                          {}
func (a *loneNode) SharedChanges(_, _, _ string) []*roompb.Tombstone                { return nil }

// holds reports whether a participant is connected to the room on this node.
func (r *Room) holds(identity string) (ok bool) {
	_ = r.call(func() { ok = r.local[identity] != nil })
	return ok
}

// clientSocket is a fake client socket that records the messages sent by the room.
type clientSocket struct {
	requests chan *livekit.SignalRequest
	reads    int           // number of Read calls
	greeted  chan struct{} // closed when the room has handled the first request, or ended the session
	greet    sync.Once

	mu       sync.Mutex // guards the fields below
	received []*livekit.SignalResponse
	closed   bool
	wake     chan struct{}
}

// newSocket returns the socket of a client that starts by sending a ping, so that it is announced to the other
// participants.
func newSocket() *clientSocket {
	d := silentSocket()
	d.greeted = make(chan struct{})
	d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Ping{Ping: 1}}
	return d
}

func silentSocket() *clientSocket {
	return &clientSocket{requests: make(chan *livekit.SignalRequest, 1), wake: make(chan struct{})}
}

func (d *clientSocket) endGreeting() {
	if d.greeted != nil {
		d.greet.Do(func() { close(d.greeted) })
	}
}

func (d *clientSocket) Read(ctx context.Context) (*livekit.SignalRequest, error) {
	if d.reads++; d.reads > 1 {
		d.endGreeting()
	}
	select {
	case req, ok := <-d.requests:
		if !ok {
			return nil, &signal.Closed{Code: 1001}
		}
		return req, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (d *clientSocket) Write(m *livekit.SignalResponse) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.received = append(d.received, proto.Clone(m).(*livekit.SignalResponse))
	close(d.wake)
	d.wake = make(chan struct{})
	return nil
}

func (d *clientSocket) Close(int, string) {
	d.endGreeting()
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.closed {
		d.closed = true
		close(d.requests)
	}
}

// failer is implemented by both testing.TB and *rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// waitTimeout is how long a test waits for an expected event. It is generous to allow for heavily loaded machines.
const waitTimeout = 2 * time.Minute

// await returns the first message that matches the predicate. It also waits until the room has handled the client's
// first request.
func (d *clientSocket) await(t failer, what string, is func(*livekit.SignalResponse) bool) *livekit.SignalResponse {
	t.Helper()
	late := time.NewTimer(waitTimeout)
	defer late.Stop()
	for {
		d.mu.Lock()
		for _, m := range d.received {
			if is(m) {
				d.mu.Unlock()
				if d.greeted != nil {
					<-d.greeted
				}
				return m
			}
		}
		wake := d.wake
		d.mu.Unlock()
		select {
		case <-wake:
		case <-late.C:
			t.Fatalf("no %s", what)
		}
	}
}

// testRoom wraps a Room with helpers for adding participants.
type testRoom struct {
	t    testing.TB
	room *Room
	wg   sync.WaitGroup
	// faults counts rejections by reason, including recovered panics.
	faults rejection.Counts
	clock  atomic.Pointer[time.Time]
}

// stopClock freezes the clock, and advance moves the frozen clock forward.
func (s *testRoom) stopClock()              { s.clock.Store(new(time.Now())) }
func (s *testRoom) advance(d time.Duration) { s.clock.Store(new(s.clock.Load().Add(d))) }

func newTestRoom(t testing.TB) *testRoom {
	t.Helper()
	return newTestRoomFor(t, &meshpb.Room{Name: "standup", Sid: "RM_1", Epoch: 1, Settings: new(meshpb.RoomSettings)})
}

func newTestRoomFor(t testing.TB, record *meshpb.Room) *testRoom {
	t.Helper()
	s := &testRoom{t: t}
	s.room = New(&loneNode{testEngine(t), &s.faults, &s.clock}, record, slog.New(slog.DiscardHandler))
	t.Cleanup(func() {
		s.room.Close(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
		s.wg.Wait()
	})
	return s
}

func (s *testRoom) join(identity string, change ...func(*signal.Join)) *clientSocket {
	j := &signal.Join{
		Room: "standup", Identity: identity, Name: identity, AutoSubscribe: true, Client: &livekit.ClientInfo{Protocol: Protocol},
		Claims: &auth.Claims{Identity: identity, Video: &auth.Grants{RoomJoin: true, Room: "standup"}},
	}
	for _, f := range change {
		f(j)
	}
	d := newSocket()
	s.run(j, d)
	return d
}

func (s *testRoom) run(j *signal.Join, d *clientSocket) {
	s.wg.Go(func() {
		_ = s.room.NewSession(j).Run(context.Background(), d)
		d.Close(0, "")
	})
}

func isJoin(m *livekit.SignalResponse) bool { return m.GetJoin() != nil }

func isLeave(reason livekit.DisconnectReason, action livekit.LeaveRequest_Action) func(*livekit.SignalResponse) bool {
	return func(m *livekit.SignalResponse) bool {
		return m.GetLeave() != nil && m.GetLeave().Reason == reason && m.GetLeave().Action == action
	}
}

func TestJoinResponseFields(t *testing.T) {
	s := newTestRoom(t)
	j := s.join("ann").await(t, "join", isJoin).GetJoin()
	switch {
	case j.Room.Sid != "RM_1", j.Room.Name != "standup":
		t.Errorf("room = %v", j.Room)
	case j.Participant.Identity != "ann", j.Participant.Permission == nil, livekit.NodeOf(j.Participant) != "paris", len(j.Participant.Attributes) > 0:
		t.Errorf("participant = %v", j.Participant)
	case j.ServerInfo.GetVersion() == "", j.PingTimeout == 0, j.PingInterval == 0, !j.SubscriberPrimary:
		t.Errorf("join = %v", j)
	case len(j.EnabledPublishCodecs) == 0 || j.EnabledPublishCodecs[0].Mime != "video/VP8":
		t.Errorf("codecs = %v, want VP8 first", j.EnabledPublishCodecs)
	}
}

func TestJoinAndLeaveAreBroadcast(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	s := newTestRoom(t)
	ann := s.join("ann")
	ann.await(t, "join", isJoin)
	bob := s.join("bob")
	bob.await(t, "join", isJoin)
	seen := func(state livekit.ParticipantInfo_State) func(*livekit.SignalResponse) bool {
		return func(m *livekit.SignalResponse) bool {
			for _, p := range m.GetUpdate().GetParticipants() {
				if p.Identity == "bob" && p.State == state {
					return true
				}
			}
			return false
		}
	}
	ann.await(t, "bob's arrival", seen(livekit.ParticipantInfo_JOINED))
	bob.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}}}
	ann.await(t, "bob's departure", seen(livekit.ParticipantInfo_DISCONNECTED))
}

func TestResumeOfUnknownSessionReconnects(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann", func(j *signal.Join) { j.Reconnect = true })
	d.await(t, "leave", isLeave(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT))
}

func TestDuplicateIdentityEndsEarlierSession(t *testing.T) {
	s := newTestRoom(t)
	first := s.join("ann")
	first.await(t, "join", isJoin)
	second := s.join("ann")
	second.await(t, "join", isJoin)
	first.await(t, "leave", isLeave(livekit.DisconnectReason_DUPLICATE_IDENTITY, livekit.LeaveRequest_DISCONNECT))
}

func TestHiddenIsNeverListed(t *testing.T) {
	s := newTestRoom(t)
	ghost := s.join("ghost", func(j *signal.Join) { j.Claims.Video.Hidden = true })
	ghost.await(t, "join", isJoin)
	j := s.join("ann").await(t, "join", isJoin).GetJoin()
	if len(j.OtherParticipants) != 0 || j.Room.NumParticipants > 1 {
		t.Errorf("a hidden participant is seen: %v, count %d", j.OtherParticipants, j.Room.NumParticipants)
	}
}

// When a participant becomes hidden, the others see it leave and still do not see it after they resume. The participant
// still sees itself in the room. It reappears when it is unhidden.
func TestHideAndUnhide(t *testing.T) {
	s := newTestRoom(t)
	ann, bob := s.join("ann"), s.join("bob")
	sid := sidAt(t, ann)
	bobs := sidAt(t, bob)
	hide := func(hidden bool) {
		_ = s.room.call(func() {
			may := &livekit.ParticipantPermission{CanSubscribe: true, CanPublish: true, Hidden: hidden}
			_, _ = s.room.local["bob"].update(&livekit.UpdateParticipantRequest{Permission: may})
			s.room.updates.send(s.room.participantView.Due(time.Now()))
		})
	}
	gone := isUpdateOf("bob", livekit.ParticipantInfo_DISCONNECTED)
	s.publish("bob", &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
	hide(true)
	ann.await(t, "bob's end", gone)
	s.cut("ann", ann)
	s.cut("bob", bob)
	again := s.resume("ann", sid)
	again.await(t, "bob's end, after a resume", gone)
	self := s.resume("bob", bobs)
	self.await(t, "room update", func(m *livekit.SignalResponse) bool { return m.GetRoomUpdate() != nil })
	if self.count(gone) != 0 {
		t.Error("bob was told that he left")
	}
	hide(false)
	again.await(t, "bob again", isUpdateOf("bob", livekit.ParticipantInfo_JOINED))
}

func TestPublishingNeedsTheGrant(t *testing.T) {
	s := newTestRoom(t)
	no := false
	d := s.join("ann", func(j *signal.Join) { j.Claims.Video.CanPublish = &no })
	d.await(t, "join", isJoin)
	d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{Cid: "c"}}}
	d.await(t, "refusal", func(m *livekit.SignalResponse) bool {
		return m.GetRequestResponse().GetReason() == livekit.RequestResponse_NOT_ALLOWED
	})
}

func TestPendingTracksAreBounded(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	d.await(t, "join", isJoin)
	for i := range 21 { // one more than LiveKit's limit of 20 pending tracks
		d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{
			Cid: string(rune('a' + i)), Type: livekit.TrackType_VIDEO,
		}}}
	}
	d.await(t, "refusal", func(m *livekit.SignalResponse) bool {
		return m.GetRequestResponse().GetReason() == livekit.RequestResponse_LIMIT_EXCEEDED
	})
}

// FuzzRequests sends arbitrary requests from one client and checks that another client in the room is still served.
func FuzzRequests(f *testing.F) {
	for _, m := range []*livekit.SignalRequest{
		{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{Cid: "c", Type: livekit.TrackType_VIDEO, SimulcastCodecs: []*livekit.SimulcastCodec{{}}}}},
		{Message: &livekit.SignalRequest_Subscription{Subscription: &livekit.UpdateSubscription{TrackSids: []string{"TR_x"}, ParticipantTracks: []*livekit.ParticipantTracks{{}}}}},
		{Message: &livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{}}},
		{Message: &livekit.SignalRequest_UpdateMetadata{UpdateMetadata: &livekit.UpdateParticipantMetadata{Attributes: map[string]string{"k": ""}}}},
		{Message: &livekit.SignalRequest_Simulate{Simulate: &livekit.SimulateScenario{}}},
		{Message: &livekit.SignalRequest_Offer{Offer: &livekit.SessionDescription{Sdp: "v=0"}}},
		{Message: &livekit.SignalRequest_Answer{Answer: &livekit.SessionDescription{}}},
		{Message: &livekit.SignalRequest_Trickle{Trickle: &livekit.TrickleRequest{CandidateInit: "{"}}},
		{Message: &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: "TR_x"}}},
		{Message: &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{TrackSids: []string{"TR_x", ""}}}},
		{Message: &livekit.SignalRequest_SubscriptionPermission{SubscriptionPermission: &livekit.SubscriptionPermission{TrackPermissions: []*livekit.TrackPermission{{}}}}},
		{Message: &livekit.SignalRequest_UpdateAudioTrack{UpdateAudioTrack: &livekit.UpdateLocalAudioTrack{}}},
		{Message: &livekit.SignalRequest_UpdateVideoTrack{UpdateVideoTrack: &livekit.UpdateLocalVideoTrack{}}},
		{Message: &livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{PublishTracks: []*livekit.TrackPublishedResponse{{}}, DatachannelReceiveStates: []*livekit.DataChannelReceiveState{{}}}}},
	} {
		b, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	s := newTestRoom(f)
	other := s.join("other")
	other.await(f, "join", isJoin)
	f.Fuzz(func(t *testing.T, b []byte) {
		req := new(livekit.SignalRequest)
		if proto.Unmarshal(b, req) != nil {
			return
		}
		_ = s.room.call(func() {
			if p := s.room.local["other"]; p != nil {
				p.session.Began, p.session.OfferedAt = time.Now(), time.Now() // reset its timeouts, since it never answers
			}
		})
		d := s.join("fuzzer")
		d.await(t, "join", isJoin)
		select {
		case d.requests <- req:
		case <-time.After(waitTimeout):
			t.Fatal("the room does not read")
		}
		if !s.room.holds("other") {
			t.Fatal("the other participant is gone")
		}
		if s.faults.Of(rejection.Fault) > 0 {
			t.Fatal("a fault while serving a client")
		}
		d.Close(0, "")
	})
}

// FuzzRoomMessages sends arbitrary room messages from another node.
func FuzzRoomMessages(f *testing.F) {
	member := &roompb.Member{Info: &livekit.ParticipantInfo{Sid: "PA_1", Identity: "bob"}, Version: 1, JoinedNs: 1}
	for _, m := range []*roompb.RoomMessage{
		{RoomSid: "RM_1", Epoch: 1, Body: &roompb.RoomMessage_Snapshot{Snapshot: &roompb.Roster{Version: 1, Members: []*roompb.Member{member}}}},
		{RoomSid: "RM_1", Epoch: 1, Body: &roompb.RoomMessage_Delta{Delta: &roompb.Roster{Version: 2, Gone: []string{"bob", "other"}}}},
		{RoomSid: "RM_1", Epoch: 1, Body: &roompb.RoomMessage_Data{Data: &roompb.Data{Sender: "bob", Packet: []byte{1}}}},
		{RoomSid: "RM_1", Epoch: 1, Body: &roompb.RoomMessage_Levels{Levels: &roompb.Levels{Levels: []*livekit.SpeakerInfo{{Active: true}}}}},
		{RoomSid: "RM_1", Epoch: 1, Body: &roompb.RoomMessage_Order{Order: &roompb.Order{Identity: "x", Remove: true}}},
		{RoomSid: "RM_1", Epoch: 1, Body: &roompb.RoomMessage_Bye{}},
	} {
		b, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	s := newTestRoom(f)
	f.Fuzz(func(t *testing.T, b []byte) {
		s.room.Receive("lyon", b)
		if s.room.Info() == nil {
			t.Fatal("the loop did not answer")
		}
	})
}

// This test sends every request type, first with an empty message and then with a nil message.
func TestEmptyRequests(t *testing.T) {
	s := newTestRoom(t)
	other := s.join("other")
	other.await(t, "join", isJoin)
	fields := new(livekit.SignalRequest).ProtoReflect().Descriptor().Oneofs().ByName("message").Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		empty := new(livekit.SignalRequest)
		if field.Message() != nil {
			empty.ProtoReflect().Set(field, empty.ProtoReflect().NewField(field))
		} else {
			empty.ProtoReflect().Set(field, field.Default())
		}
		d := s.join(string(field.Name()))
		d.await(t, "join", isJoin)
		d.requests <- empty
		d.Close(0, "")
	}
	for i, nothing := range []*livekit.SignalRequest{
		{},
		{Message: &livekit.SignalRequest_Offer{}},
		{Message: &livekit.SignalRequest_Answer{}},
		{Message: &livekit.SignalRequest_Trickle{}},
		{Message: &livekit.SignalRequest_AddTrack{}},
		{Message: &livekit.SignalRequest_Mute{}},
		{Message: &livekit.SignalRequest_Subscription{}},
		{Message: &livekit.SignalRequest_TrackSetting{}},
		{Message: &livekit.SignalRequest_SubscriptionPermission{}},
		{Message: &livekit.SignalRequest_SyncState{}},
		{Message: &livekit.SignalRequest_UpdateMetadata{}},
		{Message: &livekit.SignalRequest_UpdateAudioTrack{}},
		{Message: &livekit.SignalRequest_UpdateVideoTrack{}},
		{Message: &livekit.SignalRequest_Simulate{}},
		{Message: &livekit.SignalRequest_Leave{}},
	} {
		d := s.join("eve-" + string(rune('a'+i)))
		d.await(t, "join", isJoin)
		d.requests <- nothing
		d.Close(0, "")
	}
	if !s.room.holds("other") {
		t.Error("the other participant is gone")
	}
	other.Close(0, "")
	s.wg.Wait() // every request has been read
	if n := s.faults.Of(rejection.Fault); n > 0 {
		t.Errorf("%d faults of this node", n)
	}
}
