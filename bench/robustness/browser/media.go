package browser

import (
	"slices"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"maille/bench/robustness/readback"
)

// format is a codec. A frame is one packet: one of the codec's headers, followed by a readback.Counter.
type format struct {
	media, rtpmap               string
	payloadType                 uint8
	kHz                         int64
	keyframeHeader, deltaHeader string
}

const (
	opusSilence    = "\xf8\xff\xfe"
	opusPacketTime = 20 * time.Millisecond
)

var (
	// formats are those that a page receives, and sends at first.
	formats = [...]format{
		audio: {"audio", "opus/48000/2", 111, 48, "\x78", ""},
		// The headers are a payload descriptor (RFC 7741, 4.2) and a frame header for 320x180 (RFC 6386, 9.1).
		video: {"video", "VP8/90000", 96, 90, "\x10\x10\x00\x00\x9d\x01\x2a\x40\x01\xb4\x00", "\x10\x11\x00\x00"},
	}
	// The headers are a payload descriptor (RFC 9628, 4.2) and a frame header for 320x180 (VP9 specification, 6.2).
	vp9 = format{"video", "VP9/90000", 98, 90, "\x0c\x82\x49\x83\x42\x20\x13\xf0\x0b\x30", "\x4c\x86\x00"}
)

func (c *peer) sendFrames() {
	for _, t := range c.page.local {
		if t == nil || !t.negotiated || c.transport.encrypt == nil {
			continue
		}
		cfg := &c.page.cfg
		if t.kind == video || t.muted || cfg.Speak == nil {
			c.sendRTP(t, []byte(t.encode(cfg)), time.Now())
			continue
		}
		packets := append(cfg.Speak(cfg.Now().Duration()), []byte(opusSilence))
		for i, payload := range packets {
			c.sendRTP(t, payload, time.Now().Add(time.Duration(i+1-len(packets))*opusPacketTime))
		}
	}
}

func (c *peer) sendRTP(t *localTrack, payload []byte, captured time.Time) {
	t.seq++
	packet := must((&rtp.Packet{Payload: payload, Header: rtp.Header{
		Version: 2, Marker: t.kind == video, PayloadType: t.format.payloadType, SSRC: t.ssrc, SequenceNumber: t.seq,
		Timestamp: uint32(t.format.kHz * captured.UnixMilli()),
	}}).Marshal())
	_, _ = c.socket.WriteTo(must(c.transport.encrypt.EncryptRTP(nil, packet, nil)), c.transport.remote)
}

// encode returns the next frame. It produces a keyframe only on request, as browsers do.
func (t *localTrack) encode(cfg *Config) string {
	header := t.format.keyframeHeader
	counter := readback.Counter{Seq: t.seq + 1, Publisher: cfg.Identity, Sent: cfg.Now().Duration()}
	switch {
	case t.muted:
		return opusSilence
	case t.kind == audio:
		counter.Kind = readback.Audio
	case t.keyframeDue:
		counter.Kind, t.keyframeDue = readback.Keyframe, false
	default:
		counter.Kind, header = readback.Delta, t.format.deltaHeader
	}
	if cfg.Sent != nil {
		cfg.Sent(t.sid(), counter)
	}
	return header + counter.String()
}

// receiveRTP decodes a frame. Video needs every frame since the last keyframe.
func (c *peer) receiveRTP(b []byte) {
	var header rtp.Header
	plain, err := c.transport.decrypt.DecryptRTP(nil, b, &header)
	frame, ok := readback.Find(plain)
	i := slices.IndexFunc(c.sections, func(s *section) bool { return s.receives.ssrc == header.SSRC })
	if err != nil || !ok || i < 0 {
		return
	}
	t := &c.sections[i].receives
	if frame.Kind != readback.Delta || frame.Publisher == t.sender && frame.Seq == t.frame+1 {
		t.sender, t.frame, t.playedAt = frame.Publisher, frame.Seq, time.Now()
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
