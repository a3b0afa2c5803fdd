package room

import (
	"testing"

	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
)

// After a full reconnect, a web client does not display participants and tracks that are announced too soon, so their
// updates are delayed.
func TestUpdatesAreDelayedAfterWebRejoin(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*signal.Join)
		quiet  bool
	}{
		{"a page that reconnected", func(j *signal.Join) {
			j.Client.Sdk, j.Claims.Session = livekit.ClientInfo_JS, &auth.Session{Room: "RM_1", Sid: "PA_1"}
		}, true},
		{"a page that joins", func(j *signal.Join) { j.Client.Sdk = livekit.ClientInfo_JS }, false},
		{"an app that reconnected", func(j *signal.Join) {
			j.Client.Sdk, j.Claims.Session = livekit.ClientInfo_SWIFT, &auth.Session{Room: "RM_1", Sid: "PA_1"}
		}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newTestRoom(t)
			s.stopClock()
			sidAt(t, s.join("eve"))
			s.publish("eve", &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
			ann := s.join("ann", tt.change)
			sidAt(t, ann)
			sidAt(t, s.join("bob"))
			s.publish("bob", &livekit.TrackInfo{Sid: "TR_2", Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
			subscribed := func() (n int) {
				_ = s.room.call(func() {
					s.room.tick()
					n = s.room.local["ann"].subscriber.Count()
				})
				return n
			}
			notified := func() bool { return ann.count(isUpdateOf("bob", livekit.ParticipantInfo_JOINED)) > 0 }
			want := 2
			if tt.quiet {
				want = 1
			}
			if n := subscribed(); n != want || notified() == tt.quiet {
				t.Errorf("at first it receives %d tracks, want %d, and was told of bob: %v", n, want, notified())
			}
			s.advance(quietAfterRejoin)
			if n := subscribed(); n != 2 || !notified() {
				t.Errorf("later it receives %d tracks, want 2, and was told of bob: %v", n, notified())
			}
		})
	}
}
