package rtc

import (
	"testing"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/codec"
	"maille/relay/track"
)

type withdrawalSink struct{ remaining relay.LayerSet }

func (*withdrawalSink) Push(*relay.Packet)                            {}
func (*withdrawalSink) Clock(relay.Clock)                             {}
func (*withdrawalSink) Close()                                        {}
func (*withdrawalSink) Stalled(relay.LayerSet, int64)                 {}
func (s *withdrawalSink) Withdrawn(remaining relay.LayerSet, _ int64) { s.remaining = remaining }

func TestAnnouncedSuspensionReachesSubscribers(t *testing.T) {
	const id, mime = 9, webrtc.MimeTypeVP8
	video, sink := track.New("TR_V", relay.Video, mime), new(withdrawalSink)
	defer video.Close()
	video.Attach(sink, relay.Spatial(2))
	r := &reader{
		pub:       &publication{peer: newManualMeeting(0).join(t, nil), track: video},
		codec:     sectionCodec{mime: mime, pt: 96, extensions: extensionIDs{uriAllocation: id}.perPacket()},
		simulcast: true, stream: new(rtpio.Stream), inspect: codec.NewInspector(mime),
	}
	r.stream.SetClockRate(90_000)
	for _, step := range []struct {
		name      string
		frame     uint16
		encodings byte
		want      relay.LayerSet
	}{
		{"start", 1, 1, relay.NoLayers},
		{"ramp-up", 2, 3, relay.NoLayers},
		{"retransmission of the start", 1, 1, relay.NoLayers},
		{"suspension", 3, 2, relay.Spatial(0) | relay.Spatial(1)},
		{"new bitrates", 4, 2, relay.NoLayers},
		{"second suspension", 5, 1, relay.Spatial(0)},
	} {
		sent := rtp.Packet{Payload: []byte{0x10, 1, 0, 0}, Header: rtp.Header{
			Version: 2, PayloadType: 96, SequenceNumber: step.frame, Timestamp: 18_000 * uint32(step.frame),
		}}
		if err := sent.SetExtension(id, []byte{(step.encodings-1)<<4 | 1}); err != nil {
			t.Fatal(err)
		}
		p := relay.NewPacket()
		n, err := sent.MarshalTo(p.Buffer())
		if err != nil {
			t.Fatal(err)
		}
		sink.remaining, p.Arrived = relay.NoLayers, 1e9
		r.Take(p, n)
		if sink.remaining != step.want {
			t.Errorf("%s: the remaining layers are %x, want %x", step.name, sink.remaining, step.want)
		}
	}
}
