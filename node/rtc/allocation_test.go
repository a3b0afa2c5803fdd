package rtc

import (
	"testing"

	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/track"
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

func TestScreenCostIgnoresBurstsButNotLastingExcess(t *testing.T) {
	const packetSize, declared = 1000, 50_000 // five packets per frame, at 10 fps
	for _, c := range []struct {
		name          string
		class         allocate.Class
		declared      float64
		scroll, rest  int     // packets per frame, for two seconds each
		lowest, limit float64 // of the highest cost, relative to declared
	}{
		{"scrolled screen", allocate.Screen, declared, 9, 1, 1, 1.15},
		{"static screen", allocate.Screen, declared, 1, 1, 0.15, 0.25},
		{"screen above its declared bitrate", allocate.Screen, declared, 9, 9, 1.7, 1.85},
		{"screen without a declared bitrate", allocate.Screen, 0, 9, 1, 1.4, 1.85},
		{"camera", allocate.Speaker, declared, 9, 1, 1.4, 1.85},
	} {
		now, seq, highest := int64(1e9), uint16(0), 0.0
		s, _ := bench(t, relay.Video, webrtc.MimeTypeVP8)
		s.track = track.New("TR_S", relay.Video, webrtc.MimeTypeVP8, track.WithClock(func() int64 { return now }))
		t.Cleanup(s.track.Close)
		s.down.Declared = []float64{c.declared}
		s.Rank(c.class)
		for frame := range 400 {
			for range []int{c.scroll, c.rest}[frame/20%2] {
				p := relay.NewPacket()
				p.Seq, p.Arrived, p.Payload = seq, now, p.Buffer()[:packetSize-packetOverhead]
				s.track.Push(p)
				seq++
			}
			now += 100e6
			described, _ := s.allocatorTrack(now)
			if frame >= 100 {
				highest = max(highest, described.Rates[0][full]/declared)
			}
		}
		if highest < c.lowest || highest > c.limit {
			t.Errorf("%s: the cost reaches %.2f, want %.2f to %.2f", c.name, highest, c.lowest, c.limit)
		}
	}
}
