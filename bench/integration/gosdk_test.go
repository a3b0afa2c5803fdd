package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// The Go SDK does not specify a codec when it publishes a track with a single encoding. Instead, it lists the track's
// codec first in the offer.
func TestCodecInferredFromOffer(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(81, 20*time.Millisecond, "paris")
		options := client.Options{Codecs: []string{"video/VP8", "video/H264", "video/VP9", "video/AV1", "video/H265"}}
		ann := c.JoinWith("paris", "standup", "ann", options)
		bob := c.JoinWith("paris", "standup", "bob", options)
		for _, mime := range options.Codecs[1:] {
			v := ann.PublishLayered(mime, "", 25, 1000, func(r *livekit.AddTrackRequest) {
				r.SimulcastCodecs, r.Layers = nil, r.Layers[:1]
			})
			c.waitFor(10*time.Second, mime, func() bool { return bob.Packets(v.Info.Sid) >= 100 })
			if r := bob.Track(v.Info.Sid); r.Mime != mime || r.Corrupt.Load() > 0 {
				t.Errorf("%s comes as %s, %d corrupt", mime, r.Mime, r.Corrupt.Load())
			}
			v.Stop()
		}
	})
}

// Subscribers receive tracks in telephony codecs, as well as tracks that are published afterwards.
func TestTelephoneCodecs(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(82, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		for i, codec := range []webrtc.RTPCodecCapability{
			{MimeType: webrtc.MimeTypePCMU, ClockRate: 8000},
			{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2},
			{MimeType: webrtc.MimeTypePCMA, ClockRate: 8000},
			{MimeType: webrtc.MimeTypeG722, ClockRate: 8000},
		} {
			mime := codec.MimeType
			track, err := webrtc.NewTrackLocalStaticRTP(codec, mime, "phone")
			check(t, err)
			info := ann.PublishTrack(track, &livekit.AddTrackRequest{Cid: mime, Type: livekit.TrackType_AUDIO})
			packet := &rtp.Packet{Header: rtp.Header{Version: 2, SequenceNumber: uint16(i)}, Payload: make([]byte, 160)}
			for range 100 {
				if err := track.WriteRTP(packet); err != nil {
					t.Fatalf("%s: %v", mime, err)
				}
				packet.SequenceNumber++
				packet.Timestamp += codec.ClockRate / 50
				time.Sleep(20 * time.Millisecond)
			}
			if r := bob.Track(info.Sid); r == nil || r.Packets.Load() < 50 || !strings.EqualFold(r.Mime, mime) {
				t.Errorf("%s arrives as %+v", mime, r)
			}
		}
	})
}
