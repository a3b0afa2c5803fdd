package track

import (
	"testing"

	"maille/relay"
)

type stallSink struct {
	sink
	calls []int64 // milliseconds
}

func (s *stallSink) Stalled(now int64) { s.calls = append(s.calls, now/ms) }

func TestSinkOfStoppedEncodingIsNotified(t *testing.T) {
	track := newTrack(t)
	var middle, top stallSink
	track.Attach(&middle, relay.Spatial(1))
	track.Attach(&top, relay.Spatial(2))
	for frame := range int64(30) {
		for encoding := range uint8(relay.MaxSpatial) {
			if encoding < 2 || frame < 5 {
				track.Push(packet(uint16(frame), func(p *relay.Packet) {
					p.Encoding, p.Spatial, p.FrameStart, p.Arrived = encoding, encoding, true, (frame+1)*100*ms
				}))
			}
		}
	}
	equal(t, "running encoding", middle.calls, nil)
	equal(t, "stopped at 500 ms", top.calls, []int64{700, 800, 900, 1000, 1100, 1200, 1300, 1400, 1500})
}
