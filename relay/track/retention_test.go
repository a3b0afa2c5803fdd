package track

import (
	"testing"

	"maille/relay"
)

// camera pushes a 1,000-byte packet every 10 ms, so that a GOP exceeds gopAge before it exceeds gopBytes.
type camera struct {
	*Track
	now  int64
	next [relay.MaxSpatial]uint16
}

func newCamera(t *testing.T) *camera {
	c := &camera{now: ms}
	c.Track = newTrack(t, WithClock(func() int64 { return c.now }))
	return c
}

func (c *camera) push(encoding uint8, seq uint16, keyframe bool) {
	c.Push(packet(seq, func(p *relay.Packet) {
		p.Encoding, p.Spatial, p.Keyframe, p.Timestamp = encoding, encoding, keyframe, uint32(seq)
		p.Arrived, p.Payload = c.now, p.Buffer()[:1000]
	}))
}

// send pushes n packets of an encoding.
func (c *camera) send(encoding uint8, n int, startWithKeyframe bool) {
	for i := range n {
		c.now += 10 * ms
		c.push(encoding, c.next[encoding], startWithKeyframe && i == 0)
		c.next[encoding]++
	}
}

func (c *camera) stored(encoding uint8) (packets int) {
	for seq := range c.next[encoding] {
		if p := c.Lookup(encoding, seq); p != nil {
			p.Release()
			packets++
		}
	}
	return packets
}

func TestRetention(t *testing.T) {
	const full = int(ringAge/(10*ms)) + 1
	for _, tt := range []struct {
		name string
		then func(*camera) // called 3 s after the last keyframe of encoding 0
		want int
	}{
		{"no sink", func(*camera) {}, 1},
		{"a sink of another encoding", func(c *camera) {
			c.Attach(&sink{}, relay.Spatial(1))
			c.send(0, 300, false)
		}, 1},
		{"a sink that only observes", func(c *camera) {
			c.Attach(&sink{}, relay.Spatial(1)).Observe(relay.AllLayers)
			c.send(0, 300, false)
		}, 1},
		{"a sink of an upper SVC layer", func(c *camera) {
			c.Attach(&sink{}, relay.Spatial(1)).Observe(relay.AllLayers)
			c.Push(packet(c.next[0], func(p *relay.Packet) { p.Spatial, p.Arrived = 1, c.now }))
			c.next[0]++
			c.send(0, 300, false)
		}, full},
		{"a sink", func(c *camera) {
			c.Attach(&sink{}, relay.Spatial(0))
			c.send(0, 300, false)
		}, full},
		{"a sink that has just switched away", func(c *camera) {
			tap := c.Attach(&sink{}, relay.Spatial(0))
			c.send(0, 300, false)
			tap.Want(relay.Spatial(1))
			c.send(0, 190, false)
		}, full},
		{"a sink that left long ago", func(c *camera) {
			tap := c.Attach(&sink{}, relay.Spatial(0))
			c.send(0, 300, false)
			tap.Detach()
			c.send(0, full, false)
		}, 1},
		{"a replayable GOP", func(c *camera) { c.send(0, 150, true) }, 150},
		{"a GOP that a newer one replaced", func(c *camera) {
			c.send(0, 50, true)
			c.send(0, 20, true)
		}, 20},
		{"a GOP that was replayed just before it became too old", func(c *camera) {
			c.send(0, 190, true)
			replayed(c.Track, relay.AllLayers)
			c.send(0, 100, false)
		}, full},
		{"a keyframe whose first packet is retransmitted", func(c *camera) {
			lost := c.next[0]
			c.next[0]++
			c.send(0, 30, false)
			c.push(0, lost, true)
			c.send(0, 10, false)
			seqs, _ := replayed(c.Track, relay.AllLayers)
			equal(t, "replayed packets", len(seqs), 41)
		}, 42},
		{"a paused encoding", func(c *camera) {
			c.Attach(&sink{}, relay.AllLayers)
			c.send(0, 300, false)
			c.send(1, full+int(sweepInterval/(10*ms)), true)
		}, 1},
	} {
		c := newCamera(t)
		c.send(0, 300, true)
		tt.then(c)
		if got := c.stored(0); got != tt.want {
			t.Errorf("%s: %d packets are stored, want %d", tt.name, got, tt.want)
		}
	}
}
