package rtpio

import (
	"testing"
	"time"

	"maille/relay"
	"maille/relay/track"
)

// costlySink advances a clock for each packet.
type costlySink struct{ now, cost int64 }

func (s *costlySink) Push(*relay.Packet) { s.now += s.cost }
func (*costlySink) Clock(relay.Clock)    {}
func (*costlySink) Close()               {}

// Audio waits for as long as a turn lasts, so a turn must not rely on the speed of the previous one.
func TestBurstAfterASlowdownYieldsToAudio(t *testing.T) {
	const burst = 100
	sink, video, seq := &costlySink{now: 1}, track.New("TR_video", relay.Video, "video/VP8"), uint16(0)
	defer video.Close()
	s := &shard{sender: sender{server: &Server{now: func() int64 { return sink.now }}}}
	s.loop.Store(new(loop))
	video.AttachVia(s, sink, relay.UpTo(0, 0))
	turn := func(cost time.Duration) (forwarded int64) {
		for range burst {
			p := relay.NewPacket()
			seq++
			p.Seq, p.Timestamp, p.Arrived = seq, uint32(seq), sink.now
			video.Push(p)
		}
		start := sink.now
		sink.cost = int64(cost)
		s.run(start, false)
		return (sink.now - start) / sink.cost
	}
	if n := turn(10 * time.Microsecond); n != burst {
		t.Errorf("a fast turn forwarded %d of %d packets", n, burst)
	}
	if n := turn(3 * time.Millisecond); n != minQuota {
		t.Errorf("a slow turn forwarded %d packets, want %d", n, minQuota)
	}
}
