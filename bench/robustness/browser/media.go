package browser

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
)

// A frame is one packet: a codec header, followed by frameMarker, the frame's number and the sender's identity.
const (
	opusHeader  = "\x78"
	opusSilence = "\xf8\xff\xfe"
	// These are a VP8 payload descriptor (RFC 7741, 4.2) and a frame header for 320x180 (RFC 6386, 9.1).
	keyframeHeader = "\x10\x10\x00\x00\x9d\x01\x2a\x40\x01\xb4\x00"
	deltaHeader    = "\x10\x11\x00\x00"
	frameMarker    = "frame "
)

var formats = [...]struct {
	media, rtpmap string
	payloadType   uint8
	kHz           int64
}{audio: {"audio", "opus/48000/2", 111, 48}, video: {"video", "VP8/90000", 96, 90}}

func (c *peer) sendFrames() {
	for _, t := range c.page.local {
		if t == nil || !t.negotiated || c.transport.encrypt == nil {
			continue
		}
		f := formats[t.kind]
		t.seq++
		packet := rtp.Packet{Payload: []byte(t.encode(c.page.cfg.Identity)), Header: rtp.Header{
			Version: 2, Marker: t.kind == video, PayloadType: f.payloadType, SSRC: t.ssrc, SequenceNumber: t.seq,
			Timestamp: uint32(f.kHz * time.Now().UnixMilli()),
		}}
		_, _ = c.socket.WriteTo(must(c.transport.encrypt.EncryptRTP(nil, must(packet.Marshal()), nil)), c.transport.remote)
	}
}

// encode produces a keyframe only on request, as browsers do.
func (t *localTrack) encode(identity string) string {
	header := deltaHeader
	switch {
	case t.muted:
		return opusSilence
	case t.kind == audio:
		header = opusHeader
	case t.keyframeDue:
		header, t.keyframeDue = keyframeHeader, false
	}
	return fmt.Sprintf("%s%s%d %s", header, frameMarker, t.seq, identity)
}

// receiveRTP decodes a frame. Video needs every frame since the last keyframe.
func (c *peer) receiveRTP(b []byte) {
	var header rtp.Header
	plain, err := c.transport.decrypt.DecryptRTP(nil, b, &header)
	start, content, ok := bytes.Cut(plain, []byte(frameMarker))
	i := slices.IndexFunc(c.sections, func(s *section) bool { return s.receives.ssrc == header.SSRC })
	if err != nil || !ok || i < 0 {
		return
	}
	var frame uint16
	var sender string
	must(fmt.Sscan(string(content), &frame, &sender))
	t := &c.sections[i].receives
	if !bytes.HasSuffix(start, []byte(deltaHeader)) || sender == t.sender && frame == t.frame+1 {
		t.sender, t.frame, t.playedAt = sender, frame, time.Now()
		return
	}
	pli := must(rtcp.Marshal([]rtcp.Packet{&rtcp.PictureLossIndication{SenderSSRC: 1, MediaSSRC: t.ssrc}}))
	_, _ = c.socket.WriteTo(must(c.transport.encrypt.EncryptRTCP(nil, pli, nil)), c.transport.remote)
}

func (c *peer) receiveRTCP(b []byte) {
	camera := c.page.local[video]
	if camera == nil {
		return
	}
	plain, err := c.transport.decrypt.DecryptRTCP(nil, b, nil)
	if err != nil {
		return
	}
	for _, p := range must(rtcp.Unmarshal(plain)) {
		if pli, ok := p.(*rtcp.PictureLossIndication); ok && pli.MediaSSRC == camera.ssrc {
			camera.keyframeDue = true
		}
	}
}
