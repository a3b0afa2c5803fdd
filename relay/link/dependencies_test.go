package link

import (
	"testing"
	"testing/synctest"

	"maille/relay"
	"maille/relay/track"
)

// The wire format has no fields for dependencies between spatial layers, so that it stays compatible with earlier
// releases in both directions. The receiving node parses them from the packet.
func TestReceiverReadsLayerDependencies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 20 * ms})
		defer p.stop()
		_, b := p.sessions(t)
		origin, here := track.New("TR_v", relay.Video, "video/VP9"), track.New("TR_v", relay.Video, "video/VP9")
		defer origin.Close()
		defer here.Close()
		p.a.tracks["TR_v"] = origin
		var got sink
		here.Attach(&got, relay.AllLayers)
		b.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
		settle(200 * ms)

		sent := fill(1, 100)
		copy(sent.Payload, []byte{0x6b, 0, 0, 1 << 5}) // Z bit, and a scalability structure with two layers
		origin.Push(sent)
		settle(200 * ms)
		if got.len() != 1 {
			t.Fatalf("%d packets arrived", got.len())
		}
		if p := got.packets[0]; !p.OwnLayerOnly || p.ActiveLayers != 2 {
			t.Errorf("own layer only %t, %d active layers", p.OwnLayerOnly, p.ActiveLayers)
		}
	})
}
