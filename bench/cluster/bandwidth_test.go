package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtcp"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/proto/livekit"
)

// Sizes of the pictures of each layer, by which a receiver recognises the layer. With 100
// pictures per second they are about 290, 530 and 1,000 kbit/s.
const (
	cameraFPS  = 100
	cameraSize = 1200
)

// viewer is a subscriber with a narrow path.
type viewer struct {
	*Client
	mu     sync.Mutex // guards paused
	paused map[string]bool
}

// watch joins a client that lets the node pause streams, unless its name is "old", and records which ones it pauses.
func (c *Cluster) watch(entry, room, identity string) *viewer {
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

// layer returns the layer that the viewer gets of a camera, -1 if nothing arrives for 300 ms.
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

// A subscriber's path shrinks to 0.5 Mbit/s and recovers. Audio never stops. The video gets smaller
// within three seconds, and larger again within fifteen.
func TestNarrowPathKeepsSound(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(31, 20*time.Millisecond, "paris")
		alice := c.Join("paris", "demo", "alice")
		mic := alice.PublishAudio(30)
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		bob := c.watch("paris", "demo", "bob")
		bob.WaitPackets(camera.Info.Sid, 100)
		time.Sleep(4 * time.Second)
		sound := bob.Track(mic.Info.Sid)
		sees := func(layer int) func() bool {
			return func() bool { return bob.layer(camera.Info.Sid) == layer }
		}
		if !sees(2)() {
			t.Fatal("not the largest picture on a path without limit")
		}
		sound.Longest.Store(0)

		narrow := time.Now()
		c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond, Rate: 500e3, Queue: 12500})
		c.within(3*time.Second, "the smallest picture", sees(0))
		steady := 0
		for time.Since(narrow) < 20*time.Second {
			if sees(0)() {
				steady++
			}
		}
		if steady < 40 {
			t.Errorf("the small picture was seen in %d of some 56 looks", steady)
		}
		c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond})
		c.within(15*time.Second, "the largest picture", sees(2))
		if gap := time.Duration(sound.Longest.Load()); gap > 200*time.Millisecond {
			t.Errorf("sound stopped for %v", gap)
		}
		if sound.Gaps.Load() > 10 {
			t.Errorf("%d packets of sound lost", sound.Gaps.Load())
		}
	})
}

// On a path of 0.5 Mbit/s, layers above that rate are never sent, whether their rate is known or
// not, and with any number of temporal layers. The publisher is on another node, so the
// subscriber's node gets only layers that it asks for.
func TestNarrowPathTriesNoMore(t *testing.T) {
	const long = 8 * time.Second
	for _, tt := range []struct { // every pair of values once
		temporals int
		declared  bool
		seen      time.Duration
	}{{1, false, 0}, {1, true, long}, {2, false, long}, {2, true, 0}, {3, false, 0}, {3, true, long}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { narrowTries(t, tt.temporals, tt.declared, tt.seen) })
		})
	}
}

func narrowTries(t *testing.T, temporals int, declared bool, seen time.Duration) {
	c := Start(t, 32, 20*time.Millisecond, "paris", "lyon")
	alice := c.Join("lyon", "demo", "alice")
	camera := alice.publish(func(ctx context.Context) (*client.Published, error) {
		return alice.Client.PublishScaled(ctx, 3, temporals, cameraFPS, cameraSize, declared)
	})
	bob := c.watch("paris", "demo", "bob")
	bob.WaitPackets(camera.Info.Sid, 20)
	time.Sleep(seen)
	c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond, Rate: 500e3, Queue: 18750})
	narrow := time.Now()
	c.within(3*time.Second, "the lowest layer", func() bool { return bob.layer(camera.Info.Sid) == 0 })
	tries, before := 0, true
	for time.Since(narrow) < 40*time.Second {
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
	c.within(15*time.Second, "the highest layer", func() bool { return bob.layer(camera.Info.Sid) == 2 })
}

// On a path that only carries audio, the node pauses video and tells the subscriber. Then no video
// crosses the link. It returns when the path is wide again.
func TestHeldVideoCrossesNoLink(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(32, 20*time.Millisecond, "paris", "lyon")
		alice := c.Join("paris", "demo", "alice")
		mic := alice.PublishAudio(30)
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		bob := c.watch("lyon", "demo", "bob")
		bob.WaitPackets(camera.Info.Sid, 100)
		time.Sleep(3 * time.Second)
		sid := camera.Info.Sid
		cross := func() uint64 { return c.crossed("paris", "demo", func(x crossing) bool { return x.track == sid }) }
		c.Net.OneWay("node-lyon", "client-2", sim.Path{Delay: 10 * time.Millisecond, Rate: 120e3, Queue: 6000})
		bob.Wait("the news that video is held back", func() bool { return bob.isPaused(sid) })
		time.Sleep(8 * time.Second) // the publisher's node learns of a lower demand after a while
		sound := bob.Track(mic.Info.Sid)
		sound.Longest.Store(0)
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
		if gap := time.Duration(sound.Longest.Load()); gap > 200*time.Millisecond {
			t.Errorf("sound stopped for %v", gap)
		}
		c.Net.OneWay("node-lyon", "client-2", sim.Path{Delay: 10 * time.Millisecond})
		c.within(20*time.Second, "the picture", func() bool { return !bob.isPaused(sid) && bob.layer(sid) > 0 })
	})
}

func (v *viewer) isPaused(sid string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.paused[sid]
}

// If two cameras do not both fit in full size, the one of the speaker is larger.
func TestSpeakerIsSeenBest(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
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
		bob := c.watch("paris", "demo", "bob")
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
			if t.Logf("speaker %d is seen better in %d of 20 looks, worse in %d", speaker, better, worse); better < 5 || worse > 2 {
				t.Errorf("speaker %d is not seen best", speaker)
			}
		}
	})
}

// A client that does not allow it keeps its video on a narrow path, in the lowest layer.
func TestVideoIsPausedOnlyIfAllowed(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(35, 20*time.Millisecond, "paris")
		alice := c.Join("paris", "demo", "alice")
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		sid := camera.Info.Sid
		bob := c.watch("paris", "demo", "old")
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

// If the node pauses a video or resumes it while the client has no WebSocket, the client learns
// it after it has resumed.
func TestResumeTellsWhatIsHeld(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(34, 20*time.Millisecond, "paris")
		alice := c.Join("paris", "demo", "alice")
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		sid := camera.Info.Sid
		bob := c.watch("paris", "demo", "bob")
		bob.WaitPackets(sid, 100)
		time.Sleep(3 * time.Second)
		c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond, Rate: 120e3, Queue: 6000})
		bob.Wait("the news that video is held back", func() bool { return bob.isPaused(sid) })
		bob.Cut()
		c.Net.OneWay("node-paris", "client-2", sim.Path{Delay: 10 * time.Millisecond})
		time.Sleep(time.Second) // packets on the way have arrived
		c.within(patience, "the picture", func() bool { return bob.layer(sid) >= 0 })
		if !bob.isPaused(sid) {
			t.Fatal("told without a socket")
		}
		bob.Resume()
		time.Sleep(200 * time.Millisecond)
		if bob.isPaused(sid) {
			t.Error("bob sees video that he was told is held back")
		}
	})
}

// For a client without transport-wide feedback, its own estimate (REMB) is a limit if it is below
// the rate that is sent.
func TestOwnEstimateOfAClient(t *testing.T) {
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
