package integration

import (
	"context"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/mesh"
	"maille/node"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

// panel is a meeting in which a viewer in Paris watches a speaker and a listener.
type panel struct {
	c                      *Cluster
	viewer                 *viewer
	speaker, listener      *Client
	audio, main, thumbnail string // track sids
}

// panelFPS is the frame rate of a panel's cameras. Their highest layer is about 400 kbit/s.
const panelFPS = 40

func newPanel(c *Cluster) *panel {
	p := &panel{c: c}
	camera := func(identity string) (*Client, string) {
		from := c.JoinWith("paris", "panel", identity, client.Options{NoAutoSubscribe: true})
		return from, from.publish(func(ctx context.Context) (*client.Published, error) {
			return from.PublishScaled(ctx, 3, 3, panelFPS, cameraSize, true)
		}).Info.Sid
	}
	p.speaker, p.main = camera("speaker")
	p.listener, p.thumbnail = camera("listener")
	p.audio = p.speaker.PublishAudio(20).Info.Sid
	p.viewer = c.joinViewer("paris", "panel", "old")
	time.Sleep(11 * time.Second) // new cameras send all layers for 10 s
	p.expect("at the start", fullPanel)
	p.viewer.Track(p.audio).Longest.Store(0)
	return p
}

const fullPanel = "720p40 720p40"

// sees watches for a second, and returns the resolution and frame rate of the speaker and of the listener.
func (p *panel) sees() string {
	sids := []string{p.main, p.thumbnail}
	before := []uint64{p.viewer.Packets(p.main), p.viewer.Packets(p.thumbnail)}
	time.Sleep(time.Second)
	p.viewer.mu.Lock()
	defer p.viewer.mu.Unlock()
	var out []string
	for i, sid := range sids {
		frames := p.viewer.Packets(sid) - before[i]
		if p.viewer.paused[sid] && frames == 0 {
			out = append(out, "paused")
		} else {
			out = append(out, fmt.Sprintf("%dp%.0f", 720*p.viewer.Track(sid).Size.Load()/cameraSize, 10*math.Round(float64(frames)/10)))
		}
	}
	return strings.Join(out, " ")
}

func (p *panel) expect(when, want string) {
	p.c.t.Helper()
	if got := p.sees(); got != want {
		p.c.t.Errorf("%s: the viewer sees %s, want %s", when, got, want)
	}
}

// recovers checks that the quality is full within 5 s, and that nothing that a decoder needs was lost since the start.
// The pacer discards queued video when a track is paused or gets a keyframe.
func (p *panel) recovers() {
	p.c.t.Helper()
	time.Sleep(4 * time.Second)
	p.expect("after the overload", fullPanel)
	if gap := time.Duration(p.viewer.Track(p.audio).Longest.Load()); gap > 300*time.Millisecond {
		p.c.t.Errorf("audio stopped for %v", gap)
	}
	for _, sid := range []string{p.audio, p.main, p.thumbnail} {
		r := p.viewer.Track(sid)
		if gaps := r.Gaps.Load() - r.GapsBeforeKeyframe.Load(); gaps+r.Disorder.Load() > 0 {
			p.c.t.Errorf("%s: %d gaps, %d wrong picture IDs", r.Mime, gaps, r.Disorder.Load())
		}
	}
	p.viewer.Stays()
}

// enabledLayers returns how many layers of a track its publisher has been asked to send.
func enabledLayers(p *Client, sid string) int {
	n := 3
	for _, q := range p.Quality(sid).GetSubscribedQualities() {
		if !q.Enabled {
			n--
		}
	}
	return n
}

// shedStatus returns what the named node reports about the node in Paris.
func (c *Cluster) shedStatus(through string) (level, cause string, problem bool) {
	s := c.Status(through)
	n := s.Nodes[slices.IndexFunc(s.Nodes, func(n *adminpb.NodeStatus) bool { return n.Name == "paris" })]
	return n.Shedding, n.SheddingCause, slices.ContainsFunc(s.Problems, func(p *adminpb.Problem) bool { return strings.Contains(p.Text, "sheds load") })
}

func TestShedOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 451, 90*time.Millisecond, "paris", "reunion") // too far apart to move the meeting
		p, wait := newPanel(c), &c.Nodes["paris"].PacketWait
		c.JoinWith("reunion", "panel", "remote", client.Options{NoAutoSubscribe: true}).Subscribe(true, p.main)
		for i, step := range []struct {
			name, sees      string
			main, thumbnail int // layers that the publishers send
		}{
			{"repairs", fullPanel, 3, 3},
			{"frame_rate", "720p40 720p20", 3, 3},
			{"resolution", "720p40 180p20", 3, 1},
			{"thumbnail_motion", "720p40 180p10", 3, 1},
			{"thumbnails", "720p20 paused", 3, 0},
			{"main_quality", "180p20 paused", 1, 0},
			{"video", "paused paused", 1, 0},
		} {
			wait.Store(int64(100 * time.Millisecond))
			c.waitFor(time.Second, step.name, func() bool {
				time.Sleep(100 * time.Millisecond)
				return c.Metrics("paris")["maille_shed_level"] == float64(i+1)
			})
			wait.Store(int64(30 * time.Millisecond)) // holds the level
			time.Sleep(time.Second)
			p.expect(step.name, step.sees)
			if level, cause, problem := c.shedStatus("reunion"); level != step.name || cause != "cpu" || !problem {
				t.Errorf("%s: the status is %q, %q, problem %v", step.name, level, cause, problem)
			}
			if main, thumbnail := enabledLayers(p.speaker, p.main), enabledLayers(p.listener, p.thumbnail); main != step.main || thumbnail != step.thumbnail {
				t.Errorf("%s: the publishers send %d and %d layers", step.name, main, thumbnail)
			}
		}
		wait.Store(0)
		p.recovers()
		if level, cause, problem := c.shedStatus("reunion"); level+cause != "" || problem {
			t.Errorf("afterwards, the status is %q, %q, problem %v", level, cause, problem)
		}
		if n := enabledLayers(p.speaker, p.main) + enabledLayers(p.listener, p.thumbnail); n != 6 {
			t.Errorf("afterwards, the publishers send %d layers", n)
		}
	})
}

// Each viewer needs 0.9 of the node's 2 Mbit/s.
func TestShedAtBandwidthLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 452, 0, func(cfg *config.Config) { cfg.BandwidthMbit = 2 }, "paris")
		p := newPanel(c)
		c.Join("paris", "panel", "second")
		c.Join("paris", "panel", "third")
		c.waitFor(10*time.Second, "a smaller thumbnail", func() bool { return p.sees() == "720p40 180p20" })
		time.Sleep(10 * time.Second)
		if bits := c.Status("paris").Nodes[0].BitsOut; bits > 2e6 || bits < 1.2e6 {
			t.Errorf("the node sends %.0f bit/s", bits)
		}
		if m := c.Metrics("paris"); m[`maille_shed_seconds_total{cause="bandwidth"}`] < 10 || m[`maille_shed_seconds_total{cause="cpu"}`] != 0 {
			t.Error("the time was not attributed to the bandwidth")
		}
		c.Part(p.speaker, p.listener, p.viewer.Client)
		p.recovers()
	})
}

// slowNet makes a node spend virtual time on each RTP packet that it sends to a client.
type slowNet struct {
	mesh.Net
	cost *atomic.Int64 // nanoseconds
}

type slowConn struct {
	net.PacketConn
	cost *atomic.Int64
}

func (n slowNet) ListenPacket(network, addr string) (net.PacketConn, error) {
	c, err := n.Net.ListenPacket(network, addr)
	if err == nil && strings.HasSuffix(addr, fmt.Sprint(":", config.Default().Ports.MediaUDP)) {
		c = slowConn{c, n.cost}
	}
	return c, err
}

func (c slowConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if b[0]>>6 == 2 && (b[1] < 192 || b[1] >= 224) { // RFC 5761 section 4
		time.Sleep(time.Duration(c.cost.Load()))
	}
	return c.PacketConn.WriteTo(b, to)
}

// startSlow starts a node that measures how long its packets wait.
func startSlow(t *testing.T, shards int) (c *Cluster, cost *atomic.Int64) {
	cost = new(atomic.Int64)
	return StartOn(t, sim.New(453), 0, func(o *node.Options) {
		o.Net, o.PacketWait = slowNet{o.Net, cost}, nil
		o.Shards = shards
	}, "paris"), cost
}

// Each shard has three viewers on average. They need 390 packets per second, and a loop can send 333.
func TestShedWhenPacketsWait(t *testing.T) {
	t.Run("one shard", func(t *testing.T) { overloadShards(t, 1) })
	t.Run("two shards", func(t *testing.T) { overloadShards(t, 2) })
}

func overloadShards(t *testing.T, shards int) {
	// Slow writes can look like congestion to the estimator. Video then waits up to 700 ms more in the pacer.
	const audioLatency, videoLatency = 300 * time.Millisecond, time.Second
	synctest.Test(t, func(t *testing.T) {
		c, cost := startSlow(t, shards)
		p := newPanel(c)
		for i := 1; i < 3*shards; i++ {
			c.Join("paris", "panel", fmt.Sprint("viewer-", i))
		}
		cost.Store(int64(3 * time.Millisecond))
		time.Sleep(10 * time.Second)
		for sid, limit := range map[string]time.Duration{p.audio: audioLatency, p.main: videoLatency} {
			if latency := time.Duration(p.viewer.Track(sid).LastDelay.Load()); latency > limit {
				t.Errorf("%s has a latency of %v", p.viewer.Track(sid).Mime, latency)
			}
		}
		if c.Metrics("paris")[`maille_shed_seconds_total{cause="cpu"}`] == 0 {
			t.Error("no video was shed")
		}
		cost.Store(0)
		p.recovers()
	})
}

// The node can send 5,000 packets per second, and a publisher in another room sends twice as many.
func TestShedStopsFloodingPublisher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, cost := startSlow(t, 1)
		p := newPanel(c)
		flood := c.Join("paris", "other", "flooder").PublishVideo(1, 30, 100)
		c.Join("paris", "other", "watcher").WaitPackets(flood.Info.Sid, 10)
		cost.Store(int64(200 * time.Microsecond))
		flood.SetFrameRate(10_000)
		time.Sleep(time.Second)
		p.expect("during the flood", fullPanel)
		if shed := c.Metrics("paris")[`maille_shed_seconds_total{cause="cpu"}`]; shed > 0 {
			t.Errorf("video was shed for %.1f s", shed)
		}
		cost.Store(0)
	})
}
