package room

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay"
	"maille/relay/track"
)

// publish adds a track to a participant as if it had been negotiated.
func (s *testRoom) publish(identity string, info *livekit.TrackInfo) *track.Track {
	s.t.Helper()
	if len(info.Codecs) == 0 {
		info.Codecs = []*livekit.SimulcastCodecInfo{{MimeType: info.MimeType}}
	}
	kind := relay.Video
	if info.Type == livekit.TrackType_AUDIO {
		kind = relay.Audio
	}
	tr := track.New(relay.TrackID(info.Sid), kind, info.MimeType)
	s.t.Cleanup(tr.Close)
	_ = s.room.call(func() {
		p, cid := s.room.local[identity].publisher, "cid-"+info.Sid
		if !p.Continue(&livekit.TrackPublishedResponse{Cid: cid, Track: info}, nil, nil, info.Muted) {
			s.t.Errorf("%s cannot publish %s", identity, info.Sid)
		}
		p.Started(rtc.Published{Sid: relay.TrackID(info.Sid), Cid: cid, SdpCid: cid, Mime: info.MimeType, Encodings: 1, Track: tr})
	})
	return tr
}

// A resuming client may have missed incremental updates, so the full state is sent again.
func TestResumeResendsState(t *testing.T) {
	s := newTestRoom(t)
	first := s.join("ann")
	ann := sidAt(t, first)
	bob := sidAt(t, s.join("bob"))
	carol := sidAt(t, s.join("carol"))
	for _, info := range []*livekit.TrackInfo{
		{Sid: "TR_held", Type: livekit.TrackType_VIDEO, MimeType: "video/VP8"},
		{Sid: "TR_shown", Type: livekit.TrackType_VIDEO, MimeType: "video/VP8"},
		{Sid: "TR_voice", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"},
		{Sid: "TR_denied", Type: livekit.TrackType_VIDEO, MimeType: "video/VP8"},
		{Sid: "TR_again", Type: livekit.TrackType_VIDEO, MimeType: "video/VP8"},
	} {
		s.publish("bob", info)
	}
	s.publish("carol", &livekit.TrackInfo{Sid: "TR_hum", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
	s.publish("ann", &livekit.TrackInfo{Sid: "TR_mine", Type: livekit.TrackType_VIDEO, MimeType: "video/VP8"})
	s.publish("ann", &livekit.TrackInfo{Sid: "TR_mic", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
	permit := func(sids ...string) {
		_ = s.room.call(func() {
			s.room.local["bob"].publisher.Permit(&livekit.SubscriptionPermission{
				TrackPermissions: []*livekit.TrackPermission{{ParticipantIdentity: "ann", TrackSids: sids}},
			})
		})
	}
	permit("TR_held", "TR_shown", "TR_voice")
	first.await(t, "refusal", func(m *livekit.SignalResponse) bool {
		u := m.GetSubscriptionPermissionUpdate()
		return u.GetTrackSid() == "TR_again" && !u.Allowed
	})
	// From here on, ann's socket receives nothing.
	first.Close(0, "")
	permit("TR_held", "TR_shown", "TR_voice", "TR_again")
	_ = s.room.call(func() {
		p := s.room.local["ann"]
		p.subscriber.Paused("TR_held", true)
		s.room.speakers.receiveLevels("lyon",
			&roompb.Levels{Levels: []*livekit.SpeakerInfo{{Sid: bob, Level: 0.5, Active: true}}})
		if _, err := p.muteTrack(&livekit.MuteRoomTrackRequest{TrackSid: "TR_mic", Muted: true}); err != nil {
			t.Error(err)
		}
		p.publisher.Demanded("TR_mine", relay.UpTo(0, 3))
		for range 2 {
			p.publisher.RepeatQualities() // exhaust the periodic resends, so that only the resume can cause an update
		}
	})

	d := s.resume("ann", ann)
	d.await(t, "its tracks' quality", func(m *livekit.SignalResponse) bool {
		u := m.GetSubscribedQualityUpdate()
		return u.GetTrackSid() == "TR_mine" && u.SubscribedCodecs[0].Qualities[0].Enabled
	})
	states := d.await(t, "stream states", func(m *livekit.SignalResponse) bool { return m.GetStreamStateUpdate() != nil }).GetStreamStateUpdate()
	got := make(map[string]livekit.StreamState)
	for _, s := range states.StreamStates {
		if s.ParticipantSid != bob {
			t.Errorf("a track of %s", s.ParticipantSid)
		}
		got[s.TrackSid] = s.State
	}
	if got["TR_held"] != livekit.StreamState_PAUSED || got["TR_shown"] != livekit.StreamState_ACTIVE || len(got) != 3 {
		t.Errorf("stream states %v", got)
	}
	speakers := d.await(t, "speakers", func(m *livekit.SignalResponse) bool { return m.GetSpeakersChanged() != nil }).GetSpeakersChanged()
	want := []*livekit.SpeakerInfo{{Sid: bob, Level: 0.5, Active: true}, {Sid: ann}, {Sid: carol}}
	if want[1].Sid > want[2].Sid {
		want[1], want[2] = want[2], want[1]
	}
	if diff := cmp.Diff(want, speakers.Speakers, protocmp.Transform()); diff != "" {
		t.Error("speakers:", diff)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	allowed := make(map[string]bool)
	muted, own := -1, -1
	for i, m := range d.received {
		if u := m.GetSubscriptionPermissionUpdate(); u != nil {
			allowed[u.TrackSid] = u.Allowed
		}
		if m.GetMute().GetSid() == "TR_mic" && m.GetMute().Muted {
			muted = i
		}
		if own < 0 && m.GetUpdate() != nil {
			own = i
		}
	}
	if yes, sent := allowed["TR_denied"]; yes || !sent {
		t.Errorf("TR_denied: allowed %v, told %v", yes, sent)
	}
	if !allowed["TR_again"] || len(allowed) != 2 {
		t.Errorf("TR_again is allowed again, told %v", allowed)
	}
	if muted != 1 || own < muted {
		t.Errorf("the mute is message %d, the first update %d: a client that receives the update first reverts the mute", muted, own)
	}
}

// Some clients include their sync state in the resume request.
func TestSyncStateInResumeRequest(t *testing.T) {
	s := newTestRoom(t)
	sid := sidAt(t, s.join("ann", single))
	d := s.join("ann", single, func(j *signal.Join) {
		j.Reconnect, j.ParticipantSid = true, sid
		j.SyncState = &livekit.SyncState{
			Subscription:      &livekit.UpdateSubscription{TrackSids: []string{"TR_x"}},
			TrackSidsDisabled: []string{"TR_y"},
		}
	})
	d.await(t, "reconnect", func(m *livekit.SignalResponse) bool { return m.GetReconnect() != nil })
	sidAt(t, s.join("bob"))
	for _, track := range []string{"TR_x", "TR_y"} {
		s.publish("bob", &livekit.TrackInfo{Sid: track, Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
	}
	_ = s.room.call(func() {
		if n := s.room.local["ann"].subscriber.Count(); n != 1 {
			t.Errorf("subscribed to %d tracks, want all but TR_x", n)
		}
	})
	d = s.join("ann", single, func(j *signal.Join) {
		j.Reconnect, j.ParticipantSid = true, sid
		j.SyncState = &livekit.SyncState{PublishTracks: []*livekit.TrackPublishedResponse{{Cid: "c", Track: &livekit.TrackInfo{Sid: "TR_unknown"}}}}
	})
	d.await(t, "leave", isLeave(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT))
}
