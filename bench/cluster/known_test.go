package cluster

import (
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// livekit-client warns of messages about a track that it does not know, which it does some time after the answer. Somebody
// already watches here, and so the node has something to say from the first moment.
func TestMessagesAboutATrackWaitForItsPublisher(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(411, 20*time.Millisecond, "paris", "lyon")
		c.Join("paris", "standup", "bob")
		c.Join("lyon", "standup", "cleo")
		var answered, early time.Time // the last answer, and the first message that came soon after it
		what, updates := "", 0
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: func(m *livekit.SignalResponse) {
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
		if !early.IsZero() {
			t.Errorf("%v after the answer: %s", early.Sub(answered), what)
		}
		if updates == 0 {
			t.Error("the publisher hears nothing of who watches")
		}
	})
}
