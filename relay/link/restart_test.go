package link

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
)

func TestNewSSRCMayReuseSequenceNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 10 * time.Millisecond})
		defer p.stop()
		_, b := p.sessions(t)
		origin, here := p.track("TR_a", relay.Video)
		got := new(sink)
		here.Attach(got, relay.AllLayers)
		b.Pull(TrackRef{Room: "standup", ID: "TR_a"}, here)
		settle(time.Second)
		for _, ssrc := range []uint32{1, 2} {
			for i := range uint16(20) {
				packet := fill(65530+i, 100)
				packet.SSRC = ssrc
				origin.Push(packet)
				settle(30 * time.Millisecond)
			}
		}
		if n := got.len(); n != 40 {
			t.Errorf("%d of 40 packets arrived", n)
		}
	})
}
