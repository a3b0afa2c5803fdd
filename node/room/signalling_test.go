package room

import (
	"runtime"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"maille/node/room/liveness"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/track"
)

func isUpdateOf(identity string, state livekit.ParticipantInfo_State) func(*livekit.SignalResponse) bool {
	return func(m *livekit.SignalResponse) bool {
		for _, p := range m.GetUpdate().GetParticipants() {
			if p.Identity == identity && p.State == state {
				return true
			}
		}
		return false
	}
}

func isRefusal(why livekit.RequestResponse_Reason) func(*livekit.SignalResponse) bool {
	return func(m *livekit.SignalResponse) bool { return m.GetRequestResponse().GetReason() == why }
}

// resume is like join, but resumes the session with the given sid.
func (s *testRoom) resume(identity, sid string) *clientSocket {
	return s.join(identity, func(j *signal.Join) { j.Reconnect, j.ParticipantSid = true, sid })
}

func sidAt(t *testing.T, d *clientSocket) string {
	t.Helper()
	return d.await(t, "join", isJoin).GetJoin().Participant.Sid
}

// The messages sent on resume arrive in the order that clients expect.
func TestResumeMessageOrder(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	s := newTestRoom(t)
	sid := sidAt(t, s.join("ann"))
	eve, bob := s.join("eve"), s.join("bob")
	sidAt(t, eve)
	sidAt(t, bob)
	eve.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}}}
	bob.await(t, "eve's departure", isUpdateOf("eve", livekit.ParticipantInfo_DISCONNECTED))

	d := s.resume("ann", sid)
	d.await(t, "room update", func(m *livekit.SignalResponse) bool { return m.GetRoomUpdate() != nil })
	d.mu.Lock()
	messages := d.received
	d.mu.Unlock()
	if messages[0].GetReconnect().GetServerInfo().GetVersion() == "" {
		t.Fatalf("first message is %v, want reconnect with the server's info", messages[0])
	}
	if got := messages[1].GetUpdate().GetParticipants(); len(got) != 1 || got[0].Identity != "eve" || got[0].DisconnectReason != livekit.DisconnectReason_CLIENT_INITIATED {
		t.Fatalf("second message has %v, want eve's departure with its reason", got)
	}
	all := make(map[string]bool)
	for _, p := range messages[2].GetUpdate().GetParticipants() {
		all[p.Identity] = true
	}
	if !all["ann"] || !all["bob"] || len(all) != 2 {
		t.Fatalf("then listed %v, want ann and bob", all)
	}
}

func TestResumeOfAnEarlierSessionIsRefused(t *testing.T) {
	s := newTestRoom(t)
	first := s.join("ann")
	sid := sidAt(t, first)
	second := s.join("ann")
	sidAt(t, second)
	first.await(t, "leave", isLeave(livekit.DisconnectReason_DUPLICATE_IDENTITY, livekit.LeaveRequest_DISCONNECT))
	s.resume("ann", sid).await(t, "leave", isLeave(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT))
}

func TestResumeClosesOldSocket(t *testing.T) {
	s := newTestRoom(t)
	first := s.join("ann")
	sid := sidAt(t, first)
	second := s.resume("ann", sid)
	second.await(t, "reconnect", func(m *livekit.SignalResponse) bool { return m.GetReconnect() != nil })
	first.mu.Lock()
	closed := first.closed
	first.mu.Unlock()
	if !closed {
		t.Error("the old socket is still open")
	}
	if !s.room.holds("ann") {
		t.Error("closing the old socket removed the participant")
	}
}

func TestResumeWithUnknownTrack(t *testing.T) {
	s := newTestRoom(t)
	sid := sidAt(t, s.join("ann"))
	d := s.resume("ann", sid)
	d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{
		PublishTracks: []*livekit.TrackPublishedResponse{{Cid: "c", Track: &livekit.TrackInfo{Sid: "TR_unknown"}}},
	}}}
	d.await(t, "leave", isLeave(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT))
}

func TestRequestsThatFailAreAnswered(t *testing.T) {
	cases := map[string]struct {
		req *livekit.SignalRequest
		why livekit.RequestResponse_Reason
	}{
		"mute":     {&livekit.SignalRequest{Message: &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: "TR_x"}}}, livekit.RequestResponse_NOT_FOUND},
		"audio":    {&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateAudioTrack{UpdateAudioTrack: &livekit.UpdateLocalAudioTrack{TrackSid: "TR_x"}}}, livekit.RequestResponse_NOT_FOUND},
		"video":    {&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateVideoTrack{UpdateVideoTrack: &livekit.UpdateLocalVideoTrack{TrackSid: "TR_x"}}}, livekit.RequestResponse_NOT_FOUND},
		"metadata": {&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{UpdateMetadata: &livekit.UpdateParticipantMetadata{RequestId: 7}}}, livekit.RequestResponse_NOT_ALLOWED},
		"trickle":  {&livekit.SignalRequest{Message: &livekit.SignalRequest_Trickle{Trickle: &livekit.TrickleRequest{CandidateInit: "{"}}}, livekit.RequestResponse_INVALID_REQUEST},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			d := newTestRoom(t).join("ann")
			sidAt(t, d)
			d.requests <- c.req
			d.await(t, "answer", isRefusal(c.why))
		})
	}
}

func TestAgentsDoNotFillARoom(t *testing.T) {
	s := newTestRoom(t)
	_ = s.room.call(func() { s.room.exchange.Record().Settings.MaxParticipants = 1 })
	agent := s.join("bot", func(j *signal.Join) { j.Claims.Kind = "agent" })
	sidAt(t, agent)
	ann := s.join("ann")
	sidAt(t, ann)
	s.join("bob").await(t, "leave", isLeave(livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT))
	sidAt(t, s.join("recorder", func(j *signal.Join) { j.Claims.Kind = "egress" }))
}

// A room that contains only an agent counts as empty.
func TestAgentsDoNotKeepRoomOpen(t *testing.T) {
	s := newTestRoom(t)
	check := func(when string, participants, machines uint32, empty, visited bool) {
		t.Helper()
		got, is := s.room.Report(), false
		_ = s.room.call(func() { is = !s.room.emptySince.IsZero() })
		if got.Participants != participants || got.Machines != machines || is != empty || got.Visited != visited {
			t.Errorf("%s: %v, empty %t", when, got, is)
		}
	}
	sidAt(t, s.join("bot", func(j *signal.Join) { j.Claims.Kind = "agent" }))
	check("an agent is there", 1, 1, true, false)
	ann := s.join("ann")
	sidAt(t, ann)
	check("ann is there too", 2, 1, false, true)
	_ = s.room.call(func() {
		s.room.remove(s.room.local["ann"], livekit.DisconnectReason_CLIENT_INITIATED, livekit.LeaveRequest_DISCONNECT)
	})
	check("ann has left", 1, 1, true, true)
	if participants, err := s.room.Participants(); err != nil || len(participants) != 1 || participants[0].Identity != "bot" {
		t.Errorf("left: %v, %v", participants, err)
	}
}

func TestPermissionChangeReachesTheClient(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{
		Cid: "c", Type: livekit.TrackType_VIDEO, Source: livekit.TrackSource_CAMERA,
	}}}
	sid := d.await(t, "track", func(m *livekit.SignalResponse) bool { return m.GetTrackPublished() != nil }).GetTrackPublished().Track.Sid
	_ = s.room.call(func() {
		_, _ = s.room.local["ann"].update(&livekit.UpdateParticipantRequest{
			Permission: &livekit.ParticipantPermission{CanSubscribe: true}, Name: "Ann",
		})
	})
	d.await(t, "end of the track", func(m *livekit.SignalResponse) bool { return m.GetTrackUnpublished().GetTrackSid() == sid })
	d.await(t, "own update", func(m *livekit.SignalResponse) bool {
		for _, p := range m.GetUpdate().GetParticipants() {
			if p.Identity == "ann" && p.Name == "Ann" && !p.Permission.CanPublish {
				return true
			}
		}
		return false
	})
	d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{Cid: "d", Type: livekit.TrackType_AUDIO}}}
	d.await(t, "refusal", isRefusal(livekit.RequestResponse_NOT_ALLOWED))
}

// A client whose media never connects is removed.
func TestParticipantThatNeverBecomesActive(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	_ = s.room.call(func() {
		s.room.local["ann"].session.Began = time.Now().Add(-liveness.ActiveWithin)
		s.room.Sessions.expire()
	})
	d.await(t, "leave", isLeave(livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT))
}

// A client whose transport has failed is asked to resume, and is removed if it fails to do so.
func TestTransportFailure(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	_ = s.room.call(func() { s.room.local["ann"].connectionState(livekit.SignalTarget_SUBSCRIBER, rtc.Failed, rtc.ErrLost) })
	d.await(t, "leave", isLeave(livekit.DisconnectReason_CONNECTION_TIMEOUT, livekit.LeaveRequest_RESUME))
	if !s.room.holds("ann") {
		t.Fatal("the participant was removed immediately")
	}
	_ = s.room.call(func() {
		s.room.local["ann"].session.LostAt = time.Now().Add(-liveness.FailedWithin - 1)
		s.room.Sessions.expire()
	})
	if s.room.holds("ann") {
		t.Error("the participant is still present after the timeout")
	}
}

// The cid of a published track can be reused only after that track has ended.
func TestTrackWithSameCidIsQueued(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	add := &livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{Cid: "c", Type: livekit.TrackType_AUDIO}}}
	d.requests <- add
	first := d.await(t, "track", func(m *livekit.SignalResponse) bool { return m.GetTrackPublished() != nil }).GetTrackPublished().Track.Sid
	tr := track.New(relay.TrackID(first), relay.Audio, "audio/opus")
	defer tr.Close()
	_ = s.room.call(func() {
		s.room.local["ann"].publisher.Started(rtc.Published{Sid: relay.TrackID(first), Cid: "c", SdpCid: "c", Mime: "audio/opus", Encodings: 1, Track: tr})
	})
	for range 3 {
		d.requests <- add
	}
	d.await(t, "QUEUED", isRefusal(livekit.RequestResponse_QUEUED))
	d.requests <- add
	d.await(t, "refusal", isRefusal(livekit.RequestResponse_LIMIT_EXCEEDED))
	s.room.post(func() { s.room.local["ann"].publisher.Stopped(relay.TrackID(first)) })
	d.await(t, "second track", func(m *livekit.SignalResponse) bool {
		return m.GetTrackPublished() != nil && m.GetTrackPublished().Track.Sid != first
	})
}

// ICE servers are sent on join, and again on resume because they may have changed.
func TestICEServersAreSent(t *testing.T) {
	s := newTestRoom(t)
	join := s.join("ann").await(t, "join", isJoin).GetJoin()
	if diff := cmp.Diff(testICE, join.IceServers, protocmp.Transform()); diff != "" {
		t.Error("join:", diff)
	}
	back := s.resume("ann", join.Participant.Sid).await(t, "reconnect", func(m *livekit.SignalResponse) bool { return m.GetReconnect() != nil })
	if diff := cmp.Diff(testICE, back.GetReconnect().IceServers, protocmp.Transform()); diff != "" {
		t.Error("reconnect:", diff)
	}
}

// The reason for leaving must not depend on whether the leave request or the DTLS alert arrives first.
func TestLeaveRequestTrailsThePeerConnection(t *testing.T) {
	s := newTestRoom(t)
	ann, bob := s.join("ann"), s.join("bob")
	sidAt(t, ann)
	sidAt(t, bob)
	s.stopClock()
	_ = s.room.call(func() {
		for _, p := range s.room.local {
			p.connectionState(livekit.SignalTarget_SUBSCRIBER, rtc.Closed, rtc.ErrLost)
		}
	})
	if !s.room.holds("ann") {
		t.Fatal("the room did not wait for a leave request")
	}
	ann.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: new(livekit.LeaveRequest)}}
	for s.room.holds("ann") {
		runtime.Gosched()
	}
	_ = s.room.call(func() {
		if reason := s.room.participantView.Left("ann").GetDisconnectReason(); reason != livekit.DisconnectReason_CLIENT_INITIATED {
			t.Errorf("ann left with reason %v", reason)
		}
	})
	s.advance(liveness.LeaveTimeout + 1)
	_ = s.room.call(s.room.Sessions.expire)
	bob.await(t, "a request to rejoin", isLeave(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT))
}
