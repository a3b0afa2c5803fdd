package integration

import (
	"sync"
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// livekit-client registers a track only some time after the SDP answer, and logs a warning for any earlier message
// about that track. In this test the room already has subscribers, so the node has updates to send as soon as the track
// is published.
func TestTrackUpdatesWaitForPublisher(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(411, 20*time.Millisecond, "paris", "lyon")
		c.Join("paris", "standup", "bob")
		c.Join("lyon", "standup", "cleo")
		var mu sync.Mutex             // guards the variables below
		var answered, early time.Time // times of the last answer and of the first premature message
		what, updates := "", 0
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: func(m *livekit.SignalResponse) {
			mu.Lock()
			defer mu.Unlock()
			switch m.Message.(type) {
			case *livekit.SignalResponse_Answer:
				answered = time.Now()
			case *livekit.SignalResponse_SubscribedQualityUpdate, *livekit.SignalResponse_TrackSubscribed:
				if updates++; early.IsZero() && (answered.IsZero() || time.Since(answered) < 200*time.Millisecond) {
					early, what = time.Now(), m.String()
				}
			}
		}})
		ann.PublishVideo(3, 30, 600)
		time.Sleep(5 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		if !early.IsZero() {
			t.Errorf("%v after the answer: %s", early.Sub(answered), what)
		}
		if updates == 0 {
			t.Error("the publisher received no subscription updates")
		}
	})
}
