package room

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/signal"
	"maille/proto/livekit"
)

// requestLifetime is the timeout of a track request, plus the interval at which it is checked.
const requestLifetime = 30*time.Second + tickInterval

func microphoneRequest(cid string) *livekit.SignalRequest {
	return addTrack(&livekit.AddTrackRequest{Cid: cid, Type: audioTrack, Source: microphone})
}

func TestAbandonedTrackRequestsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		d := s.join("ann", single)
		for i := range 20 {
			d.ask(microphoneRequest(fmt.Sprint(i)))
		}
		time.Sleep(20 * time.Second)
		if got := d.result(microphoneRequest("early")); got != livekit.RequestResponse_LIMIT_EXCEEDED {
			t.Fatalf("while 20 requests are pending: %v", got)
		}
		d.ask(microphoneRequest("0")) // a retry restarts the timeout
		time.Sleep(requestLifetime - 15*time.Second)
		unpublished := d.count(func(m *livekit.SignalResponse) bool { return m.GetTrackUnpublished() != nil })
		if left := s.tracksOf("ann"); len(left) != 1 || unpublished != 19 {
			t.Errorf("%d requests are pending, and the client knows that %d have ended; want 1 and 19", len(left), unpublished)
		}
		for i := range 19 { // more than the peer connection would accept if it had kept the old ones
			if got := d.result(microphoneRequest(fmt.Sprint("new ", i))); got != livekit.RequestResponse_OK {
				t.Fatalf("new request %d: %v", i, got)
			}
		}
	})
}

func TestResumeRestartsTheTimeoutOfTrackRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		s.join("ann", single).ask(microphoneRequest("c"))
		sid := s.sessionOf("ann").Sid
		time.Sleep(20 * time.Second)
		s.join("ann", single, resuming(sid))
		time.Sleep(requestLifetime - 15*time.Second)
		if len(s.tracksOf("ann")) != 1 {
			t.Error("the request expired before the client could repeat its offer")
		}
	})
}

func TestAbandonedQueuedRequestExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		d := s.join("ann", single)
		synctest.Wait()
		s.publish("ann", &livekit.TrackInfo{Sid: "TR_mic", Type: audioTrack, MimeType: "audio/opus"})
		if got := d.result(microphoneRequest("cid-TR_mic")); got != livekit.RequestResponse_QUEUED {
			t.Fatal(got)
		}
		time.Sleep(requestLifetime)
		if got := s.tracksOf("ann"); !slices.Equal(got, []string{"TR_mic"}) {
			t.Errorf("the tracks are %q, want the published one", got)
		}
		_ = s.room.call(func() { s.room.local["ann"].publisher.Stopped("TR_mic") })
		if got := s.tracksOf("ann"); len(got) > 0 {
			t.Errorf("the abandoned request became %q", got)
		}
	})
}

func TestAbandonedBackupCodecsDoNotBlockPublishing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulatedRoom(t)
		d := s.join("ann", single)
		synctest.Wait()
		s.publish("ann", &livekit.TrackInfo{Sid: "TR_cam", Type: videoTrack, MimeType: "video/VP9"})
		for i := range 40 {
			d.ask(addTrack(&livekit.AddTrackRequest{
				Cid: fmt.Sprint(i), Sid: "TR_cam", Type: videoTrack, SimulcastCodecs: []*livekit.SimulcastCodec{{Codec: "vp8"}},
			}))
		}
		if got := d.result(microphoneRequest("c")); got != livekit.RequestResponse_OK {
			t.Errorf("the microphone: %v", got)
		}
		time.Sleep(requestLifetime)
		_ = s.room.call(func() {
			if codecs := s.room.roster.Get("ann").Info.Tracks[0].Codecs; codecs[1].Cid != "" {
				t.Errorf("the backup codec is still listed as being sent: %v", codecs)
			}
		})
	})
}

func resuming(sid string) func(*signal.Join) {
	return func(j *signal.Join) { j.Reconnect, j.ParticipantSid = true, sid }
}
