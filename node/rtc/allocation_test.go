package rtc

import (
	"testing"

	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/allocate"
)

func TestAbruptKSVCDownswitchTakesLowestLayer(t *testing.T) {
	for abrupt, want := range map[bool]uint8{true: 0, false: 1} {
		s, _ := bench(t, relay.Video, webrtc.MimeTypeVP9)
		for frame := range uint32(2) {
			for spatial := range uint8(relay.MaxSpatial) {
				s.out.selector.Packet(&relay.Packet{
					Seq: uint16(3*frame) + uint16(spatial), Timestamp: 3000 * frame, Spatial: spatial, Marker: spatial == 2,
					FrameStart: spatial == 0, Keyframe: frame == 0, OwnLayerOnly: frame > 0, Arrived: 1e9, Payload: []byte{1},
				})
			}
		}
		s.grant(allocate.Choice{On: true, Spatial: 1}, abrupt, false, 1e9)
		if got := s.out.want.Spatial; got != want {
			t.Errorf("abrupt %t: layer %d, want %d", abrupt, got, want)
		}
	}
}
