package integration

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
)

// A participant who joins shortly after another one immediately receives all of the room's cameras. This holds even
// though the newcomer's bandwidth is still unknown and may be too low for all layers, and the publishers were just
// asked for keyframes.
func TestLateJoinersSeeAllCamerasQuickly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 16, 5*time.Millisecond, "paris", "lyon")
		var cameras []*client.Published
		for i := range 4 {
			p := c.JoinWith("paris", "standup", fmt.Sprint("publisher ", i), client.Options{NoAutoSubscribe: true})
			v := p.PublishVideo(3, 100, 1200) // 1 Mbit/s in the highest layer
			cameras = append(cameras, v)
		}
		var viewers []*Client
		for i := range 4 {
			v := c.JoinWith("lyon", "standup", fmt.Sprint("viewer ", i), client.Options{NoAutoSubscribe: true})
			viewers = append(viewers, v)
		}
		time.Sleep(3 * time.Second)
		for i, viewer := range viewers {
			startedAt := time.Now()
			for _, v := range cameras {
				viewer.Subscribe(true, v.Info.Sid)
			}
			for _, v := range cameras {
				viewer.WaitPackets(v.Info.Sid, 1)
			}
			took := time.Since(startedAt)
			t.Logf("viewer %d sees all after %v", i, took)
			if took > 150*time.Millisecond {
				t.Errorf("viewer %d waits %v for a keyframe", i, took)
			}
		}
	})
}
