package integration

import (
	"testing"
	"testing/synctest"
	"time"
)

// A publisher that is short of bandwidth suspends its top simulcast layer without notice. A subscriber in another region
// waits only one round trip of the link longer for the layer below than a subscriber on the publisher's node would.
// An earlier pause of all layers, such as a still screen or an encoder that is starting, does not prolong the wait.
func TestFallbackFromSuspendedLayer(t *testing.T) {
	const linkRTT, size = 180 * time.Millisecond, 400
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 1, linkRTT/2, "paris/1", "reunion/1")
		for _, tc := range []struct {
			name, node string
			fps        int
			pause      time.Duration
			limit      time.Duration
		}{
			{"local-screen", "paris-1", 5, 0, 850 * time.Millisecond},
			{"remote-screen", "reunion-1", 5, 0, 850*time.Millisecond + linkRTT},
			{"local-camera", "paris-1", 20, 0, 350 * time.Millisecond},
			{"remote-camera", "reunion-1", 20, 0, 350*time.Millisecond + linkRTT},
			{"local-paused-screen", "paris-1", 5, 600 * time.Millisecond, 850 * time.Millisecond},
			{"remote-paused-screen", "reunion-1", 5, 600 * time.Millisecond, 850*time.Millisecond + linkRTT},
			{"remote-still-screen", "reunion-1", 5, 800 * time.Millisecond, 850*time.Millisecond + linkRTT},
		} {
			publisher, subscriber := c.Join("paris-1", tc.name, "publisher"), c.Join(tc.node, tc.name, "subscriber")
			video := publisher.PublishVideo(3, tc.fps, size)
			subscriber.WaitPackets(video.Info.Sid, 1)
			got := subscriber.Track(video.Info.Sid)
			c.waitFor(10*time.Second, "the top layer arrives", func() bool { return got.Size.Load() == size })
			time.Sleep(5 * time.Second) // until the lower layers are no longer relayed
			if tc.pause > 0 {
				suspendAll := func(suspended bool) {
					for i := range video.Suspended {
						video.Suspended[i].Store(suspended)
					}
				}
				suspendAll(true)
				time.Sleep(tc.pause)
				suspendAll(false)
				time.Sleep(2 * time.Second / time.Duration(tc.fps))
			}
			got.Longest.Store(0)
			video.Suspended[2].Store(true)
			time.Sleep(3 * time.Second)
			gap := time.Duration(got.Longest.Load())
			t.Logf("%s: gap of %v", tc.name, gap)
			if gap > tc.limit || got.Size.Load() != size/2 {
				t.Errorf("%s: packets of %d bytes after %v, want %d within %v", tc.name, got.Size.Load(), gap, size/2, tc.limit)
			}
			c.Part()
		}
	})
}
