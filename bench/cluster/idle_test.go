package cluster

import (
	"strings"
	"testing"
	"time"
)

// A subscriber made with pion sees a camera that is switched on again after another change. Its
// m-lines are used again, whatever the number of changes.
func TestCameraReturnsToPion(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(83, 20*time.Millisecond, "paris")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("paris", "standup", "bob")
		for range 6 {
			camera := ann.PublishVideo(1, 30, 1000)
			c.within(10*time.Second, "the camera", func() bool { return bob.Packets(camera.Info.Sid) >= 30 })
			check(t, camera.Unpublish(t.Context()))
			time.Sleep(time.Second)
			for range 2 { // other changes, which repeat that the camera's m-line is idle
				sound := ann.PublishAudio(20)
				bob.WaitPackets(sound.Info.Sid, 10)
				check(t, sound.Unpublish(t.Context()))
				time.Sleep(time.Second)
			}
		}
		if n := strings.Count(bob.Subscriber().RemoteDescription().SDP, "\nm="); n > 8 {
			t.Errorf("%d m-lines for one camera and one microphone", n)
		}
	})
}
