package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/sim"
	"maille/node/config"
)

// With links.media: quic, loss on a long path leaves less than the top simulcast layer needs. The subscriber keeps its
// audio, settles on a lower layer at the full frame rate, and returns to the top layer when the loss ends.
func TestMediaInsideQUIC(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const (
		delay     = 90 * time.Millisecond
		fps, size = 80, 1100 // one packet per frame: 700, 350 and 175 kbit/s
		seconds   = 20
		stall     = 200 * time.Millisecond
	)
	for name, path := range fasttest.SampleMap("5% loss", map[string]sim.Path{
		"1% loss": {Delay: delay, Loss: .01},
		"5% loss": {Delay: delay, Loss: .05, Burst: 2},
	}) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := StartWith(t, 1, delay, func(c *config.Config) { c.Links.Media = config.QUIC }, "paris", "reunion")
				publisher, subscriber := c.Join("paris", "room", "publisher"), c.Join("reunion", "room", "subscriber")
				microphone, camera := publisher.PublishAudio(30).Info.Sid, publisher.PublishVideo(3, fps, size).Info.Sid
				subscriber.WaitPackets(microphone, 1)
				subscriber.WaitPackets(camera, 1)
				audio, video := subscriber.Track(microphone), subscriber.Track(camera)
				atTop := func() bool { return video.Size.Load() == size }
				c.waitFor(20*time.Second, "the top layer arrives", atTop)
				time.Sleep(2 * time.Second)

				c.Net.Path("paris", "reunion", path)
				c.waitFor(time.Minute, "a lower layer arrives", func() bool { return !atTop() })
				var fluid, timelyAudio, switches int
				before := video.Packets.Load()
				for range seconds {
					layer := video.Size.Load()
					video.Longest.Store(0)
					time.Sleep(time.Second)
					if layer < size && time.Duration(video.Longest.Load()) <= stall {
						fluid++
					}
					if time.Duration(audio.LastDelay.Load()) <= delay+stall {
						timelyAudio++
					}
					if video.Size.Load() != layer {
						switches++
					}
				}
				if rate := (video.Packets.Load() - before) / seconds; rate <= fps/2 {
					t.Errorf("%d fps, want more than the base temporal layer's %d", rate, fps/2)
				}

				c.Net.Path("paris", "reunion", sim.Path{Delay: delay})
				recovery := c.waitFor(time.Minute, "the top layer returns", atTop)
				audioLoss := float64(audio.Missing.Load()) / float64(audio.Packets.Load())
				t.Logf("of %d seconds, %d had fluid video at a lower layer and %d timely audio; %d layer switches, %.2f%% of audio lost, recovery after %v",
					seconds, fluid, timelyAudio, switches, 100*audioLoss, recovery)
				// Which packets are lost depends on goroutine scheduling, and a run of losses closes the window for seconds.
				if fluid < seconds/2 || timelyAudio < seconds/2 || switches > 4 || audioLoss > .02 {
					t.Error("want most seconds fluid and timely, at most 4 switches and at most 2% of audio lost")
				}
			})
		})
	}
}
