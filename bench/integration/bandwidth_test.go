package integration

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtcp"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/proto/livekit"
)

// Frame rate and frame size of the test camera. A receiver identifies the layer by its frame size. At 100 frames per
// second, the layers are about 290, 530 and 1,000 kbit/s.
const (
	cameraFPS  = 100
	cameraSize = 1200
)

// viewer is a subscriber with limited bandwidth.
type viewer struct {
	*Client
	mu     sync.Mutex // guards paused
	paused map[string]bool
}

// joinViewer joins a client and records which streams the node pauses. The client allows pausing unless its identity is
// "old".
func (c *Cluster) joinViewer(entry, room, identity string) *viewer {
	v := &viewer{paused: make(map[string]bool)}
	v.Client = c.JoinWith(entry, room, identity, client.Options{AllowPause: identity != "old", OnSignal: func(m *livekit.SignalResponse) {
		v.mu.Lock()
		defer v.mu.Unlock()
		for _, s := range m.GetStreamStateUpdate().GetStreamStates() {
			v.paused[s.TrackSid] = s.State == livekit.StreamState_PAUSED
		}
	}})
	return v
}

// layer returns the layer of a camera track that the viewer is receiving, or -1 if nothing arrives for 300 ms.
func (v *viewer) layer(sid string) int {
	r := v.Track(sid)
	if r == nil {
		return -1
	}
	before := r.Packets.Load()
	time.Sleep(300 * time.Millisecond)
	if r.Packets.Load() == before {
		return -1
	}
	for i := range 3 {
		if r.Size.Load() == cameraSize>>(2-i) {
			return i
		}
	}
	return -1
}

// A subscriber's bandwidth drops to 0.5 Mbit/s and then recovers. Audio is never interrupted. Video switches to a lower
// layer within 3 s of the drop, and back up within 15 s of the recovery.
func TestLimitedBandwidthKeepsAudio(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(31, 20*time.Millisecond, "paris")
		alice := c.Join("paris", "demo", "alice")
		mic := alice.PublishAudio(30)
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		bob := c.joinViewer("paris", "demo", "bob")
		bob.WaitPackets(camera.Info.Sid, 100)
		time.Sleep(4 * time.Second)
		audio := bob.Track(mic.Info.Sid)
		sees := func(layer int) func() bool {
			return func() bool { return bob.layer(camera.Info.Sid) == layer }
		}
		if !sees(2)() {
			t.Fatal("not receiving the highest layer with unlimited bandwidth")
		}
		audio.Longest.Store(0)

		limitedAt := time.Now()
		c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond, Rate: 500e3, Queue: 12500})
		c.waitFor(3*time.Second, "the lowest layer", sees(0))
		steady := 0
		for time.Since(limitedAt) < 20*time.Second {
			if sees(0)() {
				steady++
			}
		}
		if steady < 40 {
			t.Errorf("the lowest layer was received in %d of about 56 samples", steady)
		}
		c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond})
		c.waitFor(15*time.Second, "the highest layer", sees(2))
		if gap := time.Duration(audio.Longest.Load()); gap > 200*time.Millisecond {
			t.Errorf("audio stopped for %v", gap)
		}
		if audio.Gaps.Load() > 10 {
			t.Errorf("%d audio packets lost", audio.Gaps.Load())
		}
	})
}

// On a 0.5 Mbit/s link, the node never tries a layer that needs more bandwidth than that. This holds whether or not the
// layer's bitrate is known, and for any number of temporal layers. The publisher is on another node, so the
// subscriber's node receives only the layers that it requests.
func TestLimitedBandwidthSkipsHigherLayers(t *testing.T) {
	const long = 8 * time.Second
	for _, tt := range fasttest.Sample(2, []struct { // pairwise combinations of the parameters
		temporals int
		declared  bool
		seen      time.Duration
	}{{1, false, 0}, {1, true, long}, {2, false, long}, {2, true, 0}, {3, false, 0}, {3, true, long}}) {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testLayerAttempts(t, tt.temporals, tt.declared, tt.seen) })
		})
	}
}

func testLayerAttempts(t *testing.T, temporals int, declared bool, seen time.Duration) {
	c := Start(t, 32, 20*time.Millisecond, "paris", "lyon")
	alice := c.Join("lyon", "demo", "alice")
	camera := alice.publish(func(ctx context.Context) (*client.Published, error) {
		return alice.Client.PublishScaled(ctx, 3, temporals, cameraFPS, cameraSize, declared)
	})
	bob := c.joinViewer("paris", "demo", "bob")
	bob.WaitPackets(camera.Info.Sid, 20)
	time.Sleep(seen)
	c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond, Rate: 500e3, Queue: 18750})
	limitedAt := time.Now()
	c.waitFor(3*time.Second, "the lowest layer", func() bool { return bob.layer(camera.Info.Sid) == 0 })
	tries, before := 0, true
	for time.Since(limitedAt) < 40*time.Second {
		time.Sleep(20 * time.Millisecond)
		high := bob.Track(camera.Info.Sid).Size.Load() == cameraSize
		if high && !before {
			tries++
		}
		before = high
	}
	if tries > 0 {
		t.Errorf("the highest layer was tried %d times", tries)
	}
	c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond})
	c.waitFor(15*time.Second, "the highest layer", func() bool { return bob.layer(camera.Info.Sid) == 2 })
}

// When there is only enough bandwidth for audio, the node pauses video and notifies the subscriber. The paused video is
// no longer sent between nodes. It resumes when the bandwidth recovers.
func TestPausedVideoIsNotRelayed(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(32, 20*time.Millisecond, "paris", "lyon")
		alice := c.Join("paris", "demo", "alice")
		mic := alice.PublishAudio(30)
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		bob := c.joinViewer("lyon", "demo", "bob")
		bob.WaitPackets(camera.Info.Sid, 100)
		time.Sleep(3 * time.Second)
		sid := camera.Info.Sid
		cross := func() uint64 { return c.crossed("paris", "demo", func(x crossing) bool { return x.track == sid }) }
		c.Net.OneWay("node-lyon", "client-2", sim.Path{Delay: 10 * time.Millisecond, Rate: 120e3, Queue: 6000})
		bob.Wait("the pause notification", func() bool { return bob.isPaused(sid) })
		time.Sleep(8 * time.Second) // wait until the publisher's node learns that the video is not needed
		audio := bob.Track(mic.Info.Sid)
		audio.Longest.Store(0)
		held, before := 0, cross()
		for range 10 {
			time.Sleep(time.Second)
			if now := cross(); now == before {
				held++
			} else {
				before = now
			}
		}
		if held < 7 {
			t.Errorf("video crossed the link in %d of 10 seconds", 10-held)
		}
		if gap := time.Duration(audio.Longest.Load()); gap > 200*time.Millisecond {
			t.Errorf("audio stopped for %v", gap)
		}
		c.Net.OneWay("node-lyon", "client-2", sim.Path{Delay: 10 * time.Millisecond})
		c.waitFor(20*time.Second, "video", func() bool { return !bob.isPaused(sid) && bob.layer(sid) > 0 })
	})
}

func (v *viewer) isPaused(sid string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.paused[sid]
}

// If there is not enough bandwidth for two cameras at full resolution, the active speaker gets the higher layer.
func TestActiveSpeakerGetsHigherLayer(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(33, 20*time.Millisecond, "paris")
		const quiet, loud = 80, 20
		var mics [2]*client.Published
		var cameras [2]string
		for i, name := range []string{"alice", "carol"} {
			p := c.Join("paris", "demo", name)
			mics[i] = p.PublishAudio(quiet)
			camera := p.PublishVideo(3, cameraFPS, cameraSize)
			cameras[i] = camera.Info.Sid
		}
		bob := c.joinViewer("paris", "demo", "bob")
		for _, sid := range cameras {
			bob.WaitPackets(sid, 100)
		}
		c.Net.OneWay("node-paris", "client-3", sim.Path{Delay: 10 * time.Millisecond, Rate: 1.1e6, Queue: 30000})
		for _, speaker := range []int{1, 0} {
			mics[speaker].SetLevel(loud)
			mics[1-speaker].SetLevel(quiet)
			time.Sleep(10 * time.Second)
			better, worse := 0, 0
			for range 20 {
				switch of, other := bob.layer(cameras[speaker]), bob.layer(cameras[1-speaker]); {
				case of > other:
					better++
				case of < other:
					worse++
				}
			}
			if t.Logf("speaker %d has the higher layer in %d of 20 samples, the lower one in %d", speaker, better, worse); better < 5 || worse > 2 {
				t.Errorf("speaker %d does not have the higher layer", speaker)
			}
		}
	})
}

// A client that does not allow pausing keeps receiving the lowest video layer on a congested link.
func TestVideoIsPausedOnlyIfAllowed(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(35, 20*time.Millisecond, "paris")
		alice := c.Join("paris", "demo", "alice")
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		sid := camera.Info.Sid
		bob := c.joinViewer("paris", "demo", "old")
		bob.WaitPackets(sid, 100)
		time.Sleep(3 * time.Second)
		c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond, Rate: 120e3, Queue: 6000})
		for range 10 {
			time.Sleep(time.Second)
			if bob.isPaused(sid) {
				t.Fatal("the node paused the video")
			}
		}
		if layer := bob.layer(sid); layer != 0 {
			t.Errorf("bob gets layer %d", layer)
		}
	})
}

// If the node pauses or unpauses a video while the client's WebSocket is disconnected, the client is notified after it
// resumes its session.
func TestResumeSendsStreamState(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(34, 20*time.Millisecond, "paris")
		alice := c.Join("paris", "demo", "alice")
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		sid := camera.Info.Sid
		bob := c.joinViewer("paris", "demo", "bob")
		bob.WaitPackets(sid, 100)
		time.Sleep(3 * time.Second)
		c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond, Rate: 120e3, Queue: 6000})
		bob.Wait("the pause notification", func() bool { return bob.isPaused(sid) })
		bob.Cut()
		c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond})
		time.Sleep(time.Second) // let in-flight packets arrive
		c.waitFor(waitTimeout, "video", func() bool { return bob.layer(sid) >= 0 })
		if !bob.isPaused(sid) {
			t.Fatal("notified while the WebSocket was disconnected")
		}
		bob.Resume()
		time.Sleep(200 * time.Millisecond)
		if bob.isPaused(sid) {
			t.Error("bob receives video that is still reported as paused")
		}
	})
}

// If a client sends no transport-wide congestion feedback, its REMB estimate caps the bitrate whenever the estimate is
// below the current send rate.
func TestClientREMBLimitsBitrate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 35, 20*time.Millisecond, "paris")
		alice := c.Join("paris", "demo", "alice")
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		bob := &viewer{Client: c.JoinWith("paris", "demo", "bob", client.Options{NoTransportCC: true})}
		bob.WaitPackets(camera.Info.Sid, 100)
		var streams []uint32
		for _, r := range bob.Subscriber().GetReceivers() {
			streams = append(streams, uint32(r.Track().SSRC()))
		}
		for _, step := range []struct {
			bits float32
			want int
		}{{5e6, 2}, {300e3, 0}, {5e6, 2}} {
			for range 20 {
				check(t, bob.Subscriber().WriteRTCP([]rtcp.Packet{&rtcp.ReceiverEstimatedMaximumBitrate{Bitrate: step.bits, SSRCs: streams}}))
				time.Sleep(500 * time.Millisecond)
			}
			if got := bob.layer(camera.Info.Sid); got != step.want {
				t.Errorf("at %.0f bit/s: layer %d, want %d", step.bits, got, step.want)
			}
		}
	})
}
