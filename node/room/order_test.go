package room

import (
	"context"
	"errors"
	"testing"
	"time"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// An API request for a participant is executed by that participant's node, regardless of which node received the
// request.
func TestOrdersReachParticipantNode(t *testing.T) {
	l := newTestCluster(t, testEngine(t))
	defer l.close()
	for _, asked := range []string{"lyon", "brest"} {
		remove := func() bool {
			found := l.rooms[asked].Order(&roompb.Order{Identity: "ann", Remove: true})
			l.settle()
			return found
		}
		if remove() {
			t.Errorf("%s: found a participant who has not joined", asked)
		}
		ann := l.enter("lyon", "ann", nil)
		sid := "TR_" + asked
		(&testRoom{t: t, room: l.rooms["lyon"]}).publish("ann", &livekit.TrackInfo{Sid: sid, Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
		l.settle()

		callAPI(t, l, asked, (*API).MutePublishedTrack,
			&livekit.MuteRoomTrackRequest{Room: "standup", Identity: "ann", TrackSid: sid, Muted: true})
		// livekit-client unmutes a track if it first learns of the mute from its own participant update.
		ann.await(t, asked+": mute", func(m *livekit.SignalResponse) bool {
			for _, p := range m.GetUpdate().GetParticipants() {
				if len(p.Tracks) > 0 && p.Tracks[0].Muted {
					t.Errorf("%s: the update came before the mute", asked)
				}
			}
			return m.GetMute().GetSid() == sid && m.GetMute().Muted
		})

		callAPI(t, l, asked, (*API).UpdateParticipant, &livekit.UpdateParticipantRequest{
			Identity: "ann", Name: "Ann", Metadata: "null", Attributes: map[string]string{"hand": "up"}, Permission: &livekit.ParticipantPermission{CanSubscribe: true},
		})
		for who, d := range map[string]*clientSocket{"she": ann, "another": l.observers["paris"]} {
			d.await(t, asked+": update for "+who, func(m *livekit.SignalResponse) bool {
				for _, p := range m.GetUpdate().GetParticipants() {
					if p.Identity == "ann" && p.Name == "Ann" && p.Metadata == "null" && p.Attributes["hand"] == "up" && !p.Permission.CanPublish {
						return true
					}
				}
				return false
			})
		}

		callAPI(t, l, asked, (*API).UpdateSubscriptions, &livekit.UpdateSubscriptionsRequest{
			Identity: "ann", TrackSids: []string{"TR_a"}, ParticipantTracks: []*livekit.ParticipantTracks{{TrackSids: []string{"TR_b"}}}, Subscribe: true,
		})
		l.network.advance(5 * time.Second) // long enough for the tracks to be reported as missing
		_ = l.rooms["lyon"].call(l.rooms["lyon"].local["ann"].subscriber.Check)
		for _, sid := range []string{"TR_a", "TR_b"} {
			ann.await(t, asked+": "+sid, func(m *livekit.SignalResponse) bool { return m.GetSubscriptionResponse().GetTrackSid() == sid })
		}

		if !remove() {
			t.Errorf("%s: ann was not found", asked)
		}
		ann.await(t, asked+": leave", isLeave(livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.LeaveRequest_DISCONNECT))
		<-l.done["ann"]
		l.settle()
		l.check()
	}
}

// livekit-client unmutes a track if its own participant update shows the track as muted before it has processed the
// mute request.
func TestClientDoesNotRevertMute(t *testing.T) {
	l := newTestCluster(t, testEngine(t))
	defer l.close()
	l.enter("lyon", "ann", nil)
	lyon := l.rooms["lyon"]
	(&testRoom{t: t, room: lyon}).publish("ann", &livekit.TrackInfo{Sid: "TR_a", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
	l.settle()
	ann := lyon.local["ann"]
	for _, step := range []struct {
		who   string
		do    func()
		muted bool
	}{
		{"backend", func() { _, _ = ann.muteTrack(&livekit.MuteRoomTrackRequest{TrackSid: "TR_a", Muted: true}) }, true},
		{"update", func() { ann.request(muteRequest("TR_a", false)) }, true},
		{"request", func() { ann.request(muteRequest("TR_a", true)) }, true},
		{"ann", func() { ann.request(muteRequest("TR_a", false)) }, false},
	} {
		var muted bool
		if err := lyon.call(func() { step.do(); muted = ann.member().Info.Tracks[0].Muted }); err != nil || muted != step.muted {
			t.Fatalf("%s: muted is %v, want %v (%v)", step.who, muted, step.muted, err)
		}
	}
	// SDKs that do not confirm a mute can still unmute after a short delay.
	var muted bool
	_ = lyon.call(func() { _, _ = ann.muteTrack(&livekit.MuteRoomTrackRequest{TrackSid: "TR_a", Muted: true}) })
	l.network.advance(5 * time.Second)
	_ = lyon.call(func() { ann.request(muteRequest("TR_a", false)); muted = ann.member().Info.Tracks[0].Muted })
	if muted {
		t.Error("ann cannot unmute")
	}
	l.settle()
}

func muteRequest(sid string, muted bool) *livekit.SignalRequest {
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid, Muted: muted}}}
}

func callAPI[Q, A any](
	t *testing.T, l *testCluster, node string, method func(*API, context.Context, Q) (A, error), q Q,
) {
	t.Helper()
	_, err := method(l.rooms[node].API, t.Context(), q)
	if elsewhere, ok := errors.AsType[*ElsewhereError](err); ok {
		_, err = method(l.rooms[elsewhere.Node].API, t.Context(), q)
	}
	if err != nil {
		t.Errorf("%s: %T: %v", node, q, err)
	}
	l.settle()
}
