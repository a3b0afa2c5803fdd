package client

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"
)

const levelURI = "urn:ietf:params:rtp-hdrext:ssrc-audio-level"

// DescriptorURI names the dependency descriptor, a header extension for codecs with spatial layers (AV1 RTP specification).
const DescriptorURI = "https://aomediacodec.github.io/av1-rtp-spec/#dependency-descriptor-rtp-header-extension"

// newAPI returns a pion API that supports simulcast, NACK and transport-wide feedback, as browsers do.
func newAPI(o Options) (*webrtc.API, error) {
	n, codecs := o.Net, o.Codecs
	m := new(webrtc.MediaEngine)
	register := m.RegisterDefaultCodecs
	if codecs != nil {
		register = func() error { return registerCodecs(m, codecs) }
	}
	if err := register(); err != nil {
		return nil, err
	}
	if err := m.RegisterHeaderExtension(webrtc.RTPHeaderExtensionCapability{URI: levelURI}, webrtc.RTPCodecTypeAudio); err != nil {
		return nil, err
	}
	if o.DependencyDescriptor {
		const uri = "https://aomediacodec.github.io/av1-rtp-spec/#dependency-descriptor-rtp-header-extension"
		if err := m.RegisterHeaderExtension(webrtc.RTPHeaderExtensionCapability{URI: uri}, webrtc.RTPCodecTypeVideo); err != nil {
			return nil, err
		}
	}
	reg := new(interceptor.Registry)
	if err := configureInterceptors(m, reg, !o.NoTransportCC); err != nil {
		return nil, err
	}
	var s webrtc.SettingEngine
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	s.SetIncludeLoopbackCandidate(n == nil)
	// The client closes its own connections when it leaves. If pion also closed them on the server's DTLS alert, it
	// would wait 200 ms while holding a mutex, which stops the clock of a synctest bubble.
	s.DisableCloseByDTLS(true)
	if n != nil {
		s.SetNet(n)
		s.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	}
	if o.TCP {
		s.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeTCP4, webrtc.NetworkTypeTCP6})
	}
	return webrtc.NewAPI(webrtc.WithMediaEngine(m), webrtc.WithInterceptorRegistry(reg), webrtc.WithSettingEngine(s)), nil
}

// configureInterceptors adds pion's default interceptors, except for its statistics, which cost CPU time for every packet.
func configureInterceptors(m *webrtc.MediaEngine, reg *interceptor.Registry, transportCC bool) error {
	if !transportCC {
		m.RegisterFeedback(webrtc.RTCPFeedback{Type: webrtc.TypeRTCPFBGoogREMB}, webrtc.RTPCodecTypeVideo)
	}
	err := errors.Join(webrtc.ConfigureNack(m, reg), webrtc.ConfigureRTCPReports(reg), webrtc.ConfigureSimulcastExtensionHeaders(m))
	if err != nil || !transportCC {
		return err
	}
	return webrtc.ConfigureTWCCSender(m, reg)
}

// descriptorSize is the size of the VP8 payload descriptor used here: X, a 15-bit picture ID,
// TL0PICIDX and TID/KEYIDX (RFC 7741 section 4.2).
const descriptorSize = 6

// frame writes a VP8 frame as the payload of one packet: the descriptor, the frame tag, the start code and dimensions
// if it is a keyframe (RFC 6386 section 9.1), and a checksummed payload.
func frame(buf []byte, size int, pictureID uint16, tl0, temporal uint8, key bool, width, height uint16, now time.Time) []byte {
	head := descriptorSize + 3
	if key {
		head += 7
	}
	buf = buf[:max(size, head+8)]
	buf[0] = 0x90 // X, S, partition 0
	buf[1] = 0xe0 // I, L, T
	binary.BigEndian.PutUint16(buf[2:], pictureID|0x8000)
	buf[4] = tl0
	buf[5] = temporal << 6
	if temporal > 0 {
		buf[5] |= 0x20 // Y: refers only to base layer frames
	}
	tag := buf[descriptorSize:]
	tag[0], tag[1], tag[2] = 0x10, 0, 0
	if !key {
		tag[0] |= 1
	} else {
		tag[3], tag[4], tag[5] = 0x9d, 0x01, 0x2a
		binary.LittleEndian.PutUint16(tag[6:], width)
		binary.LittleEndian.PutUint16(tag[8:], height)
	}
	seal(buf[head:], uint64(pictureID), now)
	return buf
}

// seal fills body with the send time, pseudo-random bytes, and a checksum of both.
func seal(body []byte, seed uint64, now time.Time) {
	binary.BigEndian.PutUint64(body, uint64(now.UnixNano()))
	if len(body) < stampSize+sumSize {
		return
	}
	x := seed*0x9e3779b97f4a7c15 + 1
	noise := body[stampSize : len(body)-sumSize]
	for i := range noise {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
		noise[i] = byte(x)
	}
	binary.BigEndian.PutUint32(body[len(body)-sumSize:], crc32.ChecksumIEEE(body[:len(body)-sumSize]))
}

const (
	stampSize = 8
	sumSize   = 4
)

// intact reports whether the checksum written by seal is correct.
func intact(body []byte) bool {
	return len(body) < stampSize+sumSize ||
		binary.BigEndian.Uint32(body[len(body)-sumSize:]) == crc32.ChecksumIEEE(body[:len(body)-sumSize])
}

// parseFrame parses a payload written by frame.
func parseFrame(b []byte) (pictureID int, key bool, body []byte) {
	if len(b) < descriptorSize+3 || b[0]&0x80 == 0 {
		return -1, false, nil
	}
	pictureID = int(binary.BigEndian.Uint16(b[2:]) & 0x7fff)
	key = b[0]&0x10 != 0 && b[descriptorSize]&1 == 0
	head := descriptorSize + 3
	if key {
		head += 7
	}
	if len(b) < head {
		return pictureID, key, nil
	}
	return pictureID, key, b[head:]
}

// temporals holds the temporal layer patterns for one, two and three layers.
var temporals = [...][]uint8{{0}, {0, 1}, {0, 2, 1, 2}}

// Trailer is a packet trailer with three bytes of content, followed by its inverted length and a four-byte magic
// string.
const Trailer = "abc\xf7LKTS"

// SetFrameRate changes the frame rate of a track from PublishVideo, after its next frame.
func (p *Published) SetFrameRate(fps int) { p.frameInterval.Store(int64(time.Second) / int64(fps)) }

// video sends encoding i. Higher encodings have larger frames.
func (p *Published) video(i int, interval time.Duration, size int) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	buf := make([]byte, 1400)
	packet := rtp.Packet{Header: firstHeader()}
	packet.Marker = true
	if p.midID != 0 && p.ridID != 0 && len(p.tracks) > 1 {
		// Receivers distinguish simulcast encodings by these extensions (RFC 8853).
		_ = packet.SetExtension(p.midID, []byte(p.mid))
		_ = packet.SetExtension(p.ridID, []byte(rids[i]))
	}
	pictureID, tl0 := firstPictureID(), uint8(firstTL0)
	p.wantKeyframe[i].Store(true)
	pattern := temporals[p.temporalLayers-1]
	for n := 0; ; n++ {
		select {
		case <-p.ctx.Done():
			return
		case now := <-tick.C:
			if p.Suspended[i].Load() {
				continue
			}
			key := p.wantKeyframe[i].Swap(false)
			if key {
				n = 0
			}
			temporal := pattern[n%len(pattern)]
			if temporal == 0 {
				tl0++
			}
			packet.Payload = frame(buf, size>>(2-i), pictureID, tl0, temporal, key, 320<<i, 180<<i, now)
			if p.c.opts.Trailers {
				packet.Payload = append(packet.Payload, Trailer...)
			}
			if p.tracks[i].WriteRTP(&packet) == nil {
				p.Sent[i].Add(1)
			}
			pictureID = (pictureID + 1) & 0x7fff
			packet.SequenceNumber++
			if next := time.Duration(p.frameInterval.Load()); next != 0 && next != interval {
				interval = next
				tick.Reset(interval)
			}
			packet.Timestamp += uint32(interval * 90000 / time.Second)
		}
	}
}

// opusPayload is the size of 20 ms of speech at 32 kbit/s, in bytes.
const opusPayload = 80

// Twice a second, the audio level dips for three packets, as it does between syllables.
const (
	syllablePackets = 25
	pausePackets    = 3
	pauseDepth      = 20 // dB
)

func (p *Published) audio() {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	packet := rtp.Packet{Header: firstHeader()}
	body := make([]byte, opusPayload)
	for n := 0; ; n++ {
		select {
		case <-p.ctx.Done():
			return
		case now := <-tick.C:
			if p.levelID != 0 {
				level := p.level.Load()
				if n%syllablePackets >= syllablePackets-pausePackets {
					level = min(level+pauseDepth, 127)
				}
				_ = packet.SetExtension(p.levelID, []byte{0x80 | uint8(level)})
			}
			seal(body, uint64(n), now)
			if packet.Payload = body; p.wrap != nil {
				packet.Payload = p.wrap.next(body)
			}
			if p.tracks[0].WriteRTP(&packet) == nil {
				p.Sent[0].Add(1)
			}
			packet.SequenceNumber++
			packet.Timestamp += 960
		}
	}
}
