package room

import (
	"testing"
	"time"

	"maille/node/auth"
	"maille/node/limits/rejection"
	"maille/node/room/liveness"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay"
)

// A participant admitted while the room is closing is disconnected like all the others.
func TestJoinWhileTheRoomCloses(t *testing.T) {
	s := newTestRoom(t)
	j := &signal.Join{Room: "standup", Identity: "ann", Client: &livekit.ClientInfo{}, Claims: &auth.Claims{Identity: "ann", Video: &auth.Grants{RoomJoin: true, Room: "standup"}}}
	p, err := s.room.connect(j, false)
	if err != nil {
		t.Fatal(err)
	}
	waiting := func(n int) {
		for len(s.room.inbox) < n {
			time.Sleep(time.Millisecond)
		}
	}
	gate, closed, admitted := make(chan struct{}), make(chan struct{}), make(chan error)
	s.room.post(func() { <-gate })
	go func() {
		s.room.Close(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
		close(closed)
	}()
	waiting(1)
	d := silentSocket()
	go func() { admitted <- s.room.call(func() { s.room.admit(p, d) }) }()
	waiting(2)
	close(gate)
	if err := <-admitted; err != nil {
		p.release(livekit.DisconnectReason_JOIN_FAILURE) // the room closed before the join was processed
	}
	<-closed
	p.work.Wait()
	if d.await(t, "an end", func(m *livekit.SignalResponse) bool { return err != nil || m.GetLeave() != nil }); p.pub.State() != rtc.Closed {
		t.Errorf("the connection is %v", p.pub.State())
	}
}

// revokingEnv is an Env that notifies the room synchronously when a token is revoked.
type revokingEnv struct {
	Env
	room *Room
}

func (v *revokingEnv) RevokeTokens(*auth.Claims, time.Time) { v.room.Sessions.Expel() }

// A room that revokes a token is itself notified of the revocation. The notification must not deadlock when the room's
// inbox is full.
func TestRemovalWithFullInbox(t *testing.T) {
	s := newTestRoom(t)
	s.join("ann").await(t, "join", isJoin)
	done := make(chan error, 1)
	go func() {
		done <- s.room.call(func() {
			s.room.env.Env = &revokingEnv{s.room.env.Env, s.room}
			for full := false; !full; {
				select {
				case s.room.inbox <- func() {}:
				default:
					full = true
				}
			}
			s.room.execute(&roompb.Order{Identity: "ann", Remove: true})
		})
	}()
	select {
	case err := <-done:
		if err != nil {
			t.Fatal(err)
		}
	case <-time.After(time.Minute):
		panic("the room's loop deadlocked")
	}
}

// A client that unsubscribes and resubscribes before the first request has completed ends up subscribed.
func TestQuickResubscribe(t *testing.T) {
	s := newTestRoom(t)
	s.join("ann").await(t, "join", isJoin)
	sidAt(t, s.join("bob"))
	pub := s.publish("ann", &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_VIDEO, MimeType: "video/VP8"})
	var p *Participant
	_ = s.room.call(func() {
		p = s.room.local["bob"]
		for _, wanted := range []bool{false, true} {
			p.subscriber.Choose(&livekit.UpdateSubscription{TrackSids: []string{"TR_1"}, Subscribe: wanted})
			p.subscriber.Update()
		}
	})
	// Drain the peer connection calls and the loop several times, because each can queue work for the other.
	for range 3 {
		done := make(chan struct{})
		p.work.Add(func() { close(done) })
		<-done
		_ = s.room.call(func() {})
	}
	had := make(chan error)
	p.work.Add(func() {
		_, err := p.sub.Subscribe(rtc.Down{Sid: "TR_1", Kind: relay.Video, Mime: "video/VP8"}, pub)
		had <- err
	})
	if err := <-had; err == nil {
		t.Error("the track is not subscribed any more")
	}
}

// The subscriber connection still counts as connected when only the publisher connection has failed.
func TestPublisherConnectionFails(t *testing.T) {
	s := newTestRoom(t)
	ann := sidAt(t, s.join("ann"))
	_ = s.room.call(func() {
		p := s.room.local["ann"]
		p.connectionState(livekit.SignalTarget_SUBSCRIBER, rtc.Connected, nil)
		p.connectionState(livekit.SignalTarget_PUBLISHER, rtc.Failed, rtc.ErrLost)
		if !p.stats().Disconnected {
			t.Error("the participant is not rated as disconnected")
		}
	})
	d := s.resume("ann", ann)
	d.await(t, "reconnect", func(m *livekit.SignalResponse) bool { return m.GetReconnect() != nil })
	s.cut("ann", d)
	_ = s.room.call(func() {
		p := s.room.local["ann"]
		p.session.LostAt = p.session.LostAt.Add(-liveness.ResumeWithin - time.Second)
		s.room.Sessions.expire()
		if p.ended() {
			t.Error("removed although its media is still connected")
		}
	})
}

// A panic while handling a connection event disconnects only that client.
func TestPanicDisconnectsOnlyOneClient(t *testing.T) {
	s, _ := newFaultyRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	s.join("bob").await(t, "join", isJoin)
	_ = s.room.call(func() {
		go (&connection{p: s.room.local["ann"]}).post(func(*Participant) { panic("a fault") })
	})
	d.await(t, "leave", isLeave(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT))
	if !s.room.holds("bob") {
		t.Error("the other participant is gone")
	}
}

// Revoking the permission to publish also discards pending tracks.
func TestRevokedPermissionDropsPendingTracks(t *testing.T) {
	s := newTestRoom(t)
	s.join("ann").await(t, "join", isJoin)
	_ = s.room.call(func() {
		p := s.room.local["ann"]
		for range 80 { // well above the limit of 20 pending tracks
			p.publisher.Add(&livekit.AddTrackRequest{Cid: "c", Type: livekit.TrackType_AUDIO})
			if !p.publisher.Awaits() {
				t.Error("refused, with nothing pending")
				return
			}
			for _, may := range []bool{false, true} {
				now := &livekit.ParticipantPermission{CanSubscribe: true, CanPublish: may}
				_, _ = p.update(&livekit.UpdateParticipantRequest{Permission: now})
			}
		}
	})
}

// Repeatedly publishing and unpublishing data tracks is subject to the same rate limit as other participant updates.
func TestDataTrackChurnIsRateLimited(t *testing.T) {
	s := newTestRoom(t)
	s.join("ann").await(t, "join", isJoin)
	_ = s.room.call(func() {
		p := s.room.local["ann"]
		for range 500 {
			p.data.PublishTrack(&livekit.PublishDataTrackRequest{PubHandle: 1, Name: "pose"})
			p.data.UnpublishTrack(&livekit.UnpublishDataTrackRequest{PubHandle: 1})
		}
	})
	if s.faults.Of(rejection.Update) == 0 {
		t.Error("the updates were not rate-limited")
	}
}

// Once a node has left the room, its connection quality reports are no longer sent to clients.
func TestByeDropsNodeReports(t *testing.T) {
	s := newTestRoom(t)
	_ = s.room.call(func() {
		r := s.room
		r.exchange.Receive("lyon", &roompb.RoomMessage{RoomSid: r.Sid(), Epoch: r.Epoch(), Body: &roompb.RoomMessage_Qualities{
			Qualities: &roompb.Qualities{Qualities: []*livekit.ConnectionQualityInfo{{ParticipantSid: "PA_far"}}},
		}})
		r.exchange.Receive("lyon", &roompb.RoomMessage{RoomSid: r.Sid(), Epoch: r.Epoch(), Body: &roompb.RoomMessage_Bye{Bye: &roompb.Bye{}}})
		if all, _ := r.ratings.qualities.Update("paris", &roompb.Qualities{}); len(all) > 0 {
			t.Errorf("qualities still reported: %v", all)
		}
	})
}

// If an offer was lost along with the socket, the answer timeout restarts when the client resumes, because the offer is
// about to be resent.
func TestOfferLostWithTheSocket(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sid := sidAt(t, d)
	d.await(t, "offer", func(m *livekit.SignalResponse) bool { return m.GetOffer() != nil })
	s.cut("ann", d)
	_ = s.room.call(func() {
		p := s.room.local["ann"]
		p.session.Connected, p.session.OfferedAt = true, p.session.OfferedAt.Add(-2*liveness.AnswerWithin)
		j := *p.join
		j.Reconnect, j.ParticipantSid = true, sid
		s.room.Sessions.resume(&j, silentSocket())
		s.room.Sessions.expire()
		if p.ended() {
			t.Error("removed for an offer that it never got")
		}
	})
}
