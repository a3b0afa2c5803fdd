package client

import (
	"context"
	"strings"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/proto/livekit"
)

// PublishEncodings publishes a track with either one encoding or three encodings with the RIDs q, h and f. The caller
// sends the packets. Keyframe requests are counted in Keyframes.
func (c *Client) PublishEncodings(ctx context.Context, tracks []*webrtc.TrackLocalStaticRTP, req *livekit.AddTrackRequest) (*Published, error) {
	p := &Published{c: c, tracks: tracks}
	if err := p.add(ctx, req, tracks[0]); err != nil {
		return nil, err
	}
	for i := range tracks {
		c.wg.Go(func() { p.feedback(i) })
	}
	return p, nil
}

// SSRC returns the SSRC of encoding i.
func (p *Published) SSRC(i int) uint32 { return uint32(p.sender.GetParameters().Encodings[i].SSRC) }

// Name sets the MID and RID header extensions that identify a packet as belonging to encoding i (RFC 8853). A track
// with one encoding needs neither.
func (p *Published) Name(packet *rtp.Packet, i int) error {
	if len(p.tracks) < 2 || p.midID == 0 || p.ridID == 0 {
		return nil
	}
	if err := packet.SetExtension(p.midID, []byte(p.mid)); err != nil {
		return err
	}
	return packet.SetExtension(p.ridID, []byte(rids[i]))
}

// prefer lists the track's codec first in its m-line, as the Go SDK and browsers do.
func prefer(section *webrtc.RTPTransceiver, track webrtc.TrackLocal) error {
	of, ok := track.(interface {
		Codec() webrtc.RTPCodecCapability
	})
	if !ok {
		return nil
	}
	var own, others []webrtc.RTPCodecParameters
	for _, c := range section.Sender().GetParameters().Codecs {
		if strings.EqualFold(c.MimeType, of.Codec().MimeType) {
			own = append(own, c)
		} else {
			others = append(others, c)
		}
	}
	return section.SetCodecPreferences(append(own, others...))
}

// Unpublish stops sending and removes the track from its m-line.
func (p *Published) Unpublish(ctx context.Context) error {
	p.Stop()
	if err := p.c.pub.RemoveTrack(p.sender); err != nil {
		return err
	}
	return p.c.negotiate(ctx)
}

// SetPacketLevel sets the audio level header extension (RFC 6464), in -dBov. Servers use it to detect active speakers.
func (p *Published) SetPacketLevel(packet *rtp.Packet, level uint8, voice bool) error {
	if p.levelID == 0 {
		return nil
	}
	if voice {
		level |= 0x80
	}
	return packet.SetExtension(p.levelID, []byte{level})
}

// SetDescriptor replaces a packet's header extensions with the dependency descriptor, if the server negotiated that
// extension.
func (p *Published) SetDescriptor(packet *rtp.Packet, descriptor []byte) error {
	packet.Extension, packet.Extensions = false, packet.Extensions[:0]
	if p.descriptorID == 0 {
		return nil
	}
	return packet.SetExtension(p.descriptorID, descriptor)
}
