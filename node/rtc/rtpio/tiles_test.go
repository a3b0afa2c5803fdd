package rtpio

import (
	"slices"
	"testing"

	"maille/relay"
	"maille/relay/track"
)

type sizeSink struct{ sizes []int }

func (s *sizeSink) Push(p *relay.Packet) { s.sizes = append(s.sizes, len(p.Payload)) }
func (*sizeSink) Clock(relay.Clock)      {}
func (*sizeSink) Close()                 {}

func TestTilesLeaveLargestFirstAndEachTrackInOrder(t *testing.T) {
	s, sink := &shard{sender: sender{server: &Server{now: relay.Now}}}, new(sizeSink)
	s.loop.Store(new(loop))
	publish := func(kind relay.Kind, encoding uint8) func(size int) {
		source, seq := track.New("TR_x", kind, ""), uint16(0)
		t.Cleanup(source.Close)
		source.AttachVia(s, sink, relay.AllLayers)
		return func(size int) {
			p := relay.NewPacket()
			seq++
			p.Seq, p.Encoding, p.Spatial, p.Payload, p.Arrived = seq, encoding, encoding, p.Buffer()[:size], relay.Now()
			source.Push(p)
		}
	}
	a, b, c := publish(relay.Video, 0), publish(relay.Video, 0), publish(relay.Video, 0)
	a(300)
	b(500)
	publish(relay.Video, 1)(1200)
	publish(relay.Audio, 0)(80)
	c(700)
	a(900)
	if s.run(relay.Now(), false); !slices.Equal(sink.sizes, []int{80, 700, 500, 300, 900, 1200}) {
		t.Errorf("packets of %v bytes were sent", sink.sizes)
	}
}
