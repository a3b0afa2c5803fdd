package client

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/proto/livekit"
)

// Stream is a published track with one encoding, for callers that supply their own payloads.
type Stream struct {
	*Published
	track  *webrtc.TrackLocalStaticRTP
	packet rtp.Packet
}

// PublishStream publishes a track with one encoding. It sets req.Cid.
func (c *Client) PublishStream(ctx context.Context, mime string, req *livekit.AddTrackRequest) (*Stream, error) {
	req.Cid = fmt.Sprintf("%s-%d", req.Source, rand.Uint64())
	t, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: mime}, req.Cid, "media")
	if err != nil {
		return nil, err
	}
	p, err := c.PublishEncodings(ctx, []*webrtc.TrackLocalStaticRTP{t}, req)
	if err != nil {
		return nil, err
	}
	return &Stream{p, t, rtp.Packet{Header: firstHeader()}}, nil
}

// Advance advances the RTP timestamp of subsequent packets.
func (s *Stream) Advance(ticks uint32) { s.packet.Timestamp += ticks }

// SetLevel sets the audio level of subsequent packets, in -dBov.
func (s *Stream) SetLevel(level uint8) error { return s.SetPacketLevel(&s.packet, level, true) }

// Write sends a payload. If last is true, it sets the marker bit, which ends a frame.
func (s *Stream) Write(payload []byte, last bool) error {
	s.packet.Payload, s.packet.Marker = payload, last
	err := s.track.WriteRTP(&s.packet)
	s.packet.SequenceNumber++
	return err
}
