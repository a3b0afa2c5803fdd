package link

import (
	"maps"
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

// The peer's track takes a change of the SSRC for a restart, and discards its packets. A subscriber that still needs
// one of them then freezes until its browser requests a keyframe.
func TestStreamKeepsItsSSRCIfItsFirstPacketsAreLost(t *testing.T) {
	for _, lost := range []uint16{1, 5} {
		synctest.Test(t, func(t *testing.T) {
			clean := conditions{Delay: 10 * ms}
			p := newPair(t, clean)
			defer p.stop()
			_, b := p.sessions(t)
			origin, here := p.track("TR_a", relay.Video)
			got := make(map[uint32]int)
			here.Attach(sinkFunc(func(p *relay.Packet) { got[p.SSRC]++ }), relay.AllLayers)
			b.Pull(TrackRef{Room: "standup", ID: "TR_a"}, here)
			settle(time.Second)
			for _, ssrc := range []uint32{1, 2} {
				p.both(p.a.host, p.b.host, cut)
				for i := range uint16(50) {
					if i == lost {
						p.both(p.a.host, p.b.host, clean)
					}
					packet := fill(uint16(ssrc)*1000+i, 100)
					packet.SSRC, packet.Keyframe = ssrc, i == 0
					origin.Push(packet)
					settle(20 * ms)
				}
			}
			if want := map[uint32]int{1: 50, 2: 50}; !maps.Equal(got, want) {
				t.Errorf("%d lost: packets by SSRC %v, want %v", lost, got, want)
			}
		})
	}
}
