package room

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/clientview"
	"maille/node/room/liveness"
	"maille/node/room/quirks"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay"
)

// discardSink is a sink that discards all packets.
type discardSink struct{}

func (discardSink) Push(*relay.Packet) {}
func (discardSink) Clock(relay.Clock)  {}
func (discardSink) Close()             {}

// cut closes a client's socket and waits until the room has noticed.
func (s *testRoom) cut(identity string, d *clientSocket) {
	d.Close(0, "")
	for lost := false; !lost; {
		_ = s.room.call(func() { lost = s.room.local[identity].conn == nil })
	}
}

// count returns the number of received messages that match the predicate.
func (d *clientSocket) count(is func(*livekit.SignalResponse) bool) (n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, m := range d.received {
		if is(m) {
			n++
		}
	}
	return n
}

// A publisher is notified once of a track's first subscriber. If the publisher is disconnected at the time, it is
// notified after it resumes.
func TestPublisherIsNotifiedOfFirstSubscriber(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sid := sidAt(t, d)
	watched := func(of string) func(*livekit.SignalResponse) bool {
		return func(m *livekit.SignalResponse) bool { return m.GetTrackSubscribed().GetTrackSid() == of }
	}
	notify := func() {
		_ = s.room.call(func() {
			if p := s.room.local["ann"]; p.conn != nil {
				p.publisher.TellKnown()
			}
		})
	}
	first := s.publish("ann", &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_VIDEO, MimeType: "video/VP8"})
	notify()
	if n := d.count(watched("TR_1")); n != 0 {
		t.Fatal("notified before the track had a subscriber")
	}
	for range 2 {
		first.Attach(discardSink{}, relay.AllLayers)
		notify()
	}
	if n := d.count(watched("TR_1")); n != 1 {
		t.Errorf("notified %d times of the first subscriber", n)
	}
	second := s.publish("ann", &livekit.TrackInfo{Sid: "TR_2", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
	s.cut("ann", d)
	second.Attach(discardSink{}, relay.AllLayers)
	notify()
	s.resume("ann", sid).await(t, "notification of the subscriber that attached in the meantime", watched("TR_2"))
}

// A track that no participant publishes is reported as missing. A track whose announcement is merely delayed is not.
func TestMissingTrackIsReported(t *testing.T) {
	s := newTestRoom(t)
	s.stopClock()
	ann, bob := s.join("ann"), s.join("bob")
	sidAt(t, ann)
	sidAt(t, bob)
	missing := func(m *livekit.SignalResponse) bool { return m.GetSubscriptionResponse() != nil }
	check := func() { _ = s.room.call(s.room.local["bob"].subscriber.Check) }
	_ = s.room.call(func() {
		b := s.room.local["bob"].subscriber
		b.Choose(&livekit.UpdateSubscription{TrackSids: []string{"TR_never", "TR_late"}, Subscribe: true})
		b.Choose(&livekit.UpdateSubscription{TrackSids: []string{"TR_unwanted"}})
	})
	s.advance(4 * time.Second)
	check()
	if n := bob.count(missing); n != 0 {
		t.Fatal("reported as missing too early: its announcement may still be in flight")
	}
	s.publish("ann", &livekit.TrackInfo{Sid: "TR_late", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
	s.advance(time.Second)
	check()
	check()
	got := bob.await(t, "report", missing).GetSubscriptionResponse()
	if got.TrackSid != "TR_never" || got.Err != livekit.SubscriptionError_SE_TRACK_NOTFOUND || bob.count(missing) != 1 {
		t.Errorf("reported %v, %d in all", got, bob.count(missing))
	}
}

// A connected client that does not answer an offer must rejoin, because its SDP state differs from the node's.
func TestOfferWithoutAnswer(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	d.await(t, "offer", func(m *livekit.SignalResponse) bool { return m.GetOffer() != nil })
	later := func(lost time.Duration) {
		_ = s.room.call(func() {
			s.room.local["ann"].session.OfferedAt = time.Now().Add(-lost)
			s.room.Sessions.expire()
		})
	}
	later(liveness.AnswerWithin - time.Second)
	if !s.room.holds("ann") {
		t.Fatal("removed before the answer timeout")
	}
	later(liveness.AnswerWithin + time.Second)
	d.await(t, "leave", isLeave(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT))
}

// An offer that has been created but has not reached the loop yet must not be mistaken for an older offer that timed
// out.
func TestQueuedOfferDoesNotTimeOut(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	_ = s.room.call(func() {
		p := s.room.local["ann"]
		for p.sub.Waiting() == 0 {
			runtime.Gosched() // the offer event stays queued behind this call
		}
		p.session.Offer, p.session.OfferedAt = 0, s.room.env.Now().Add(-time.Hour)
		s.room.Sessions.expire()
		if p.ended() {
			t.Error("removed for an offer that it could not know of")
		}
	})
}

// A client without a socket cannot answer an offer, so it is not timed out and its media keeps flowing.
func TestOfferWhileTheSocketIsLost(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	d.await(t, "offer", func(m *livekit.SignalResponse) bool { return m.GetOffer() != nil })
	s.cut("ann", d)
	_ = s.room.call(func() {
		p := s.room.local["ann"]
		p.session.Connected, p.session.OfferedAt = true, time.Now().Add(-time.Hour)
		s.room.Sessions.expire()
	})
	if !s.room.holds("ann") {
		t.Error("the participant was removed")
	}
}

// With sync_streams, a camera and its microphone share one media stream, except for old clients that identify tracks by
// stream ID.
func TestSyncStreams(t *testing.T) {
	for name, c := range map[string]struct {
		protocol  int32
		sync      bool
		sdk, want string
	}{
		"together": {17, true, "", "camera"}, "apart": {17, false, "", "TR_1"}, "an old client": {9, true, "", "TR_1"},
		"the built-in page": {16, false, quirks.BuiltInPage, "camera"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestRoom(t)
			_ = s.room.call(func() { s.room.tracks.Configure(&meshpb.RoomSettings{SyncStreams: c.sync}) })
			bob := sidAt(t, s.join("bob"))
			s.publish("bob", &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus", Stream: "camera"})
			ann := s.join("ann", func(j *signal.Join) { j.Client = &livekit.ClientInfo{Protocol: c.protocol, OtherSdks: c.sdk} })
			offer := ann.await(t, "offer", func(m *livekit.SignalResponse) bool { return strings.Contains(m.GetOffer().GetSdp(), "m=audio") })
			if want := "a=msid:" + bob + "|" + c.want + " TR_1\r\n"; !strings.Contains(offer.GetOffer().Sdp, want) {
				t.Errorf("no %q in %s", want, offer.GetOffer().Sdp)
			}
		})
	}
}

// Clients are notified immediately when the recording state or the room metadata changes.
func TestRoomUpdates(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	recording := func(yes bool) func(*livekit.SignalResponse) bool {
		return func(m *livekit.SignalResponse) bool {
			return m.GetRoomUpdate() != nil && m.GetRoomUpdate().Room.ActiveRecording == yes
		}
	}
	rec := s.join("rec", func(j *signal.Join) { j.Claims.Kind, j.Claims.Video.Hidden = "egress", true })
	sidAt(t, rec)
	d.await(t, "recording", recording(true))
	rec.leave()
	d.await(t, "its end", recording(false))
	s.room.Place(&meshpb.Room{Name: "standup", Sid: "RM_1", Epoch: 1, Settings: &meshpb.RoomSettings{Metadata: "{}"}})
	got := d.await(t, "metadata", func(m *livekit.SignalResponse) bool { return m.GetRoomUpdate().GetRoom().GetMetadata() == "{}" })
	if room := got.GetRoomUpdate().Room; room.Sid != "RM_1" || room.NumParticipants != 1 {
		t.Errorf("told %v", room)
	}
	bob := s.join("bob")
	sidAt(t, bob)
	_ = s.room.call(func() { s.room.updates.sendRoomUpdate(true) })
	d.await(t, "the count", func(m *livekit.SignalResponse) bool { return m.GetRoomUpdate().GetRoom().GetNumParticipants() == 2 })
}

// Joins of participants without tracks are batched. Updates about publishers, and a client's updates about itself, are
// sent immediately.
func TestListenerJoinsAreBatched(t *testing.T) {
	s := newTestRoom(t)
	s.stopClock()
	ann := s.join("ann")
	sidAt(t, ann)
	about := func(m *livekit.SignalResponse) bool {
		return len(m.GetUpdate().GetParticipants()) > 0 && strings.HasPrefix(m.GetUpdate().Participants[0].Identity, "l")
	}
	const listeners = 20
	for i := range listeners {
		l := s.join("l" + string(rune('a'+i)))
		sidAt(t, l)
		l.await(t, "own update", isUpdateOf("l"+string(rune('a'+i)), livekit.ParticipantInfo_JOINED))
	}
	if n := ann.count(about); n > 0 {
		t.Errorf("%d listener updates were not batched", n)
	}
	s.publish("la", &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
	if n := ann.count(about); n != 1 {
		t.Errorf("%d updates about the publisher, want 1", n)
	}
	_ = s.room.call(func() {
		s.advance(clientview.QuietInterval)
		s.room.tick()
	})
	known := ann.view()
	if n := ann.count(about); n != 2 || len(known) != listeners+1 { // including ann herself
		t.Errorf("%d updates about %d participants", n, len(known))
	}
}

// Participant updates are split so that no message exceeds view.MaxUpdateBytes.
func TestLongUpdatesAreSplit(t *testing.T) {
	s := newTestRoom(t)
	for i := range 5 {
		s.join("p"+string(rune('a'+i)), func(j *signal.Join) { j.Claims.Metadata = strings.Repeat("m", shortDescription) })
	}
	d := s.join("ann")
	sid := sidAt(t, d)
	for participants := 0; participants < 6; {
		_ = s.room.call(func() { participants = len(s.room.roster.Members()) })
	}
	back := s.resume("ann", sid)
	back.await(t, "room update", func(m *livekit.SignalResponse) bool { return m.GetRoomUpdate() != nil })
	for _, p := range []string{"ann", "pa", "pb", "pc", "pd", "pe"} {
		if back.view()[p] == "" {
			t.Errorf("no update about %s", p)
		}
	}
	back.mu.Lock()
	defer back.mu.Unlock()
	for _, m := range back.received {
		if n := proto.Size(m); m.GetUpdate() != nil && n > clientview.MaxUpdateBytes {
			t.Errorf("an update of %d bytes", n)
		}
	}
}

// When a session is replaced, old clients that identify participants by sid are told that the earlier session ended.
// Newer clients only receive the new session.
func TestEarlierSessionEndsForOldClients(t *testing.T) {
	for protocol, want := range map[int32]int{11: 1, 12: 0} {
		s := newTestRoom(t)
		d := s.join("ann", func(j *signal.Join) { j.Client = &livekit.ClientInfo{Protocol: protocol} })
		sidAt(t, d)
		sidAt(t, s.join("bob"))
		s.publish("bob", &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
		second := sidAt(t, s.join("bob"))
		d.await(t, "the later session", func(m *livekit.SignalResponse) bool {
			for _, p := range m.GetUpdate().GetParticipants() {
				if p.Sid == second {
					return true
				}
			}
			return false
		})
		if n := d.count(isUpdateOf("bob", livekit.ParticipantInfo_DISCONNECTED)); n != want {
			t.Errorf("protocol %d: told %d times that bob left, want %d", protocol, n, want)
		}
	}
}
