package link

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
)

func TestKeyframeRequestThatCrossesKeyframeIsIgnored(t *testing.T) {
	base := relay.Layer(0, 0)
	for name, c := range map[string]struct {
		after  time.Duration // from sending the keyframe to the peer's request
		layers relay.LayerSet
		want   int
	}{
		"in flight":              {40 * ms, base, 0},
		"received":               {100 * ms, base, 1},
		"in flight, more layers": {40 * ms, relay.Spatial(0), 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, conditions{Delay: 90 * ms})
			defer p.stop()
			_, b := p.sessions(t)
			origin, here := p.track("TR_v", relay.Video)
			defer origin.Close()
			defer here.Close()
			tap := here.Attach(sinkFunc(func(*relay.Packet) {}), base)
			b.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
			settle(2 * time.Second)
			publisher := new(source)
			origin.SetSource(publisher)
			key := fill(1, 100)
			key.Keyframe, key.FrameStart = true, true
			origin.Push(key)
			settle(c.after)
			tap.Want(c.layers)
			tap.Keyframe(0)
			settle(time.Second)
			if got := len(publisher.keyframes); got != c.want {
				t.Errorf("%s: the publisher got %d requests, want %d", name, got, c.want)
			}
		})
	}
}
