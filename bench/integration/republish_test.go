package integration

import (
	"strings"
	"testing"
	"time"
)

// A pion subscriber receives a camera that is republished after other renegotiations. The subscriber's m-lines are
// reused, regardless of the number of renegotiations.
func TestPionReceivesRepublishedCamera(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(83, 20*time.Millisecond, "paris")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("paris", "standup", "bob")
		for range 6 {
			camera := ann.PublishVideo(1, 30, 1000)
			c.waitFor(10*time.Second, "the camera", func() bool { return bob.Packets(camera.Info.Sid) >= 30 })
			check(t, camera.Unpublish(t.Context()))
			time.Sleep(time.Second)
			for range 2 { // more renegotiations, in which the camera's m-line stays idle
				audio := ann.PublishAudio(20)
				bob.WaitPackets(audio.Info.Sid, 10)
				check(t, audio.Unpublish(t.Context()))
				time.Sleep(time.Second)
			}
		}
		if n := strings.Count(bob.Subscriber().RemoteDescription().SDP, "\nm="); n > 8 {
			t.Errorf("%d m-lines for one camera and one microphone", n)
		}
	})
}
