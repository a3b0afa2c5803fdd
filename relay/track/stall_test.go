package track

import (
	"testing"

	"maille/relay"
)

type stallSink struct {
	sink
	calls   []int64 // milliseconds
	running relay.LayerSet
}

func (s *stallSink) Stalled(running relay.LayerSet, now int64) {
	s.calls, s.running = append(s.calls, now/ms), running
}

func (*stallSink) Withdrawn(relay.LayerSet, int64) {}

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
	equal(t, "stopped at 500 ms", top.calls, []int64{800, 900, 1000, 1100, 1200, 1300, 1400, 1500})
	equal(t, "running layers", top.running, relay.Spatial(0)|relay.Spatial(1))
}

func TestSlowSourceDoesNotStall(t *testing.T) {
	track := newTrack(t)
	var top stallSink
	track.Attach(&top, relay.Spatial(1))
	for frame := range int64(5) {
		for encoding := range uint8(2) {
			track.Push(packet(uint16(frame), func(p *relay.Packet) {
				p.Encoding, p.Spatial, p.FrameStart, p.Arrived = encoding, encoding, true, (frame+1)*800*ms
			}))
		}
	}
	equal(t, "notifications", top.calls, nil)
}

// The keyframes of a still screen are large relative to its bitrate, so they are normally 4 s apart.
func TestFallbackDoesNotWaitForTheKeyframeShare(t *testing.T) {
	var now int64
	track := newTrack(t, WithClock(func() int64 { return now }))
	src := &source{}
	track.SetSource(src)
	tap := track.Attach(&sink{}, relay.AllLayers)
	for seq := range uint16(2) {
		now += 3000 * ms
		track.Push(packet(seq, func(p *relay.Packet) {
			p.Arrived, p.Keyframe, p.Timestamp, p.Payload = now, true, uint32(seq), p.Buffer()[12:1012]
		}))
	}
	request := func(what string, after int64, want int) {
		t.Helper()
		now += after
		tap.Keyframe(0)
		equal(t, what, len(src.keyframes), want)
	}
	for i := range keyframeBurst {
		request("the burst", 500*ms, i+1)
	}
	request("before the stall", 500*ms, keyframeBurst)
	track.Stalled(relay.Spatial(0), now)
	request("during the fallback", 0, keyframeBurst+1)
	request("too soon even for a fallback", 100*ms, keyframeBurst+1)
	request("after the fallback", 1000*ms, keyframeBurst+1)
}
