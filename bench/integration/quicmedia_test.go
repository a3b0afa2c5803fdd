package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/sim"
)

// Loss on a long path leaves the subscriber on the top simulcast layer at the full frame rate.
func TestMediaInsideQUIC(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const (
		delay     = 90 * time.Millisecond
		fps, size = 80, 1100 // one packet per frame: 700, 350 and 175 kbit/s
		seconds   = 10
	)
	for name, path := range fasttest.SampleMap("5% loss", map[string]sim.Path{
		"1% loss": {Delay: delay, Loss: .01},
		"5% loss": {Delay: delay, Loss: .05, Burst: 2},
	}) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 1, delay, "paris", "reunion")
				publisher, subscriber := c.Join("paris", "room", "publisher"), c.Join("reunion", "room", "subscriber")
				microphone, camera := publisher.PublishAudio(30).Info.Sid, publisher.PublishVideo(3, fps, size).Info.Sid
				subscriber.WaitPackets(microphone, 1)
				subscriber.WaitPackets(camera, 1)
				audio, video := subscriber.Track(microphone), subscriber.Track(camera)
				atTop := func() bool { return video.Size.Load() == size }
				c.waitFor(20*time.Second, "the top layer arrives", atTop)
				time.Sleep(2 * time.Second)

				c.Net.Path("paris", "reunion", path)
				before := video.Packets.Load()
				for second := range seconds {
					time.Sleep(time.Second)
					if !atTop() {
						t.Fatalf("a lower layer arrives after %d s", second)
					}
				}
				rate := (video.Packets.Load() - before) / seconds
				audioLoss := float64(audio.Missing.Load()) / float64(audio.Packets.Load())
				if rate < fps*95/100 || audioLoss > .01 {
					t.Errorf("%d of %d fps, %.2f%% of audio lost", rate, fps, 100*audioLoss)
				}
			})
		})
	}
}
