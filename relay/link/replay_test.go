package link

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/track"
)

// camera is a track with a large, one-second-old GOP, together with the sink that receives it on the peer.
type camera struct {
	src          source
	origin, here *track.Track

	mu    sync.Mutex // guards the fields below
	first int64      // when the first packet arrived
	seqs  []uint16
}

func (c *camera) Push(p *relay.Packet) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.first == 0 {
		c.first = relay.Now()
	}
	c.seqs = append(c.seqs, p.Seq)
}
func (c *camera) Clock(relay.Clock) {}
func (c *camera) Close()            {}

// capture sends a keyframe and then 25 frames per second until stop returns true.
func (c *camera) capture(stop func() bool, key, each, size int) {
	seq := uint16(1)
	for n := uint32(0); !stop(); n++ {
		count := each
		if n == 0 {
			count = key
		}
		for i := range count {
			p := fill(seq, size)
			p.Timestamp, p.FrameStart, p.Keyframe = n*3600, i == 0, n == 0 && i == 0
			c.origin.Push(p)
			seq++
		}
		time.Sleep(40 * ms)
	}
}

// A peer starts watching a dozen cameras at the same time. GOPs that fit into the budget are replayed completely and in
// order, and one keyframe is requested for each of the other cameras. Packets of another room are neither shed nor
// delayed.
func TestReplaysDoNotDelayLiveMedia(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		name   string
		c      conditions
		groups int // minimum number of replayed GOPs
		// lastStart is the deadline for the start of the last replay. video and audio limit the latency of the other
		// packets on the link: p99 for video and the maximum for audio.
		lastStart, video, audio time.Duration
	}{
		{"unlimited", conditions{Delay: 50 * ms}, 2, 150 * ms, 60 * ms, 55 * ms},
		{"40 Mbit/s", conditions{Delay: 50 * ms, Rate: 40e6, Queue: 500_000}, 2, 150 * ms, 100 * ms, 100 * ms},
		{"unlimited, 2 % loss", conditions{Delay: 50 * ms, Loss: .02}, 2, time.Second, time.Second, time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cameras := make([]camera, 12)
				var wg sync.WaitGroup
				var asked int64
				ld := meeting
				ld.videos = 10
				over := false
				var mu sync.Mutex
				stop := func() bool { mu.Lock(); defer mu.Unlock(); return over }
				x := deliver(t, c.c, ld, func(p *pair, at time.Duration) {
					switch at.Truncate(20 * ms) {
					case 5 * time.Second:
						for i := range cameras {
							c, id := &cameras[i], relay.TrackID(fmt.Sprint("camera", i))
							c.origin, c.here = track.New(id, relay.Video, ""), track.New(id, relay.Video, "")
							c.origin.SetSource(&c.src)
							p.a.mu.Lock()
							p.a.tracks[id] = c.origin
							p.a.mu.Unlock()
							wg.Go(func() { c.capture(stop, 30, 6, 1100) })
						}
					case 6 * time.Second:
						// The requests must not be lost. After two losses, the GOPs have outgrown what a track replays.
						lossless := c.c
						lossless.Loss = 0
						p.set(p.b.host, p.a.host, lossless)
						asked = relay.Now()
						for i := range cameras {
							c := &cameras[i]
							tap := c.here.Attach(c, relay.Spatial(0))
							p.b.Session("a").Pull(TrackRef{Room: "new", ID: c.here.ID()}, c.here)
							tap.Keyframe(0)
						}
					case 8 * time.Second:
						mu.Lock()
						over = true
						mu.Unlock()
					}
				})
				wg.Wait()
				x.log(t)
				replays, last := 0, time.Duration(0)
				for i := range cameras {
					c, loss := &cameras[i], c.c.Loss
					replayed := slices.Contains(c.seqs, 1)
					if replayed {
						replays++
						last = max(last, time.Duration(c.first-asked))
						slices.Sort(c.seqs)
						if n, highest := len(c.seqs), int(c.seqs[len(c.seqs)-1]); n < highest && loss == 0 || float64(n) < .99*float64(highest) {
							t.Errorf("camera %d: %d packets of %d", i, n, highest)
						}
					}
					if (len(c.src.keyframes) == 0) != replayed {
						t.Errorf("camera %d: replayed %v, %d keyframes asked for", i, replayed, len(c.src.keyframes))
					}
					c.origin.Close()
					c.here.Close()
				}
				t.Logf("%d of %d groups replayed, the last started after %v", replays, len(cameras), last)
				if replays < c.groups || last > c.lastStart {
					t.Errorf("%d groups replayed, the last started after %v", replays, last)
				}
				if x.a.Drops["shed"]+x.a.Drops["queue_full"] > 0 || x.video.share() < 1-c.c.Loss/20 || x.video.at(.99) > c.video || x.audio.at(1) > c.audio {
					t.Error("the replays affected other streams")
				}
			})
		})
	}
}
