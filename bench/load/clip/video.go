package clip

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"maille/bench/load/stamp"
)

const (
	// MaxPayload leaves room for the RTP header and its extensions within a browser's 1200-byte packet size.
	MaxPayload = 1160
	// maxPart is the maximum amount of encoded video in one packet, in bytes.
	maxPart = 1000
)

// temporals is the temporal layer pattern of successive VP8 frames, as in Chromium.
var temporals = [...]uint8{0, 2, 1, 2}

// noise pads packets to their target size.
var noise = func() (b [2 * MaxPayload]byte) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range b {
		b[i] = byte(r.Uint32() | 1) // avoid zero bytes, which could form an H264 start code
	}
	return b
}()

// Video generates the packets of one encoding of a camera.
type Video struct {
	codec  string
	clip   clip
	at     int // next frame of the clip
	since  int // frames since the last keyframe
	stamp  stamp.Stamp
	id     uint16 // picture ID; only the low 15 bits are sent
	tl0    uint8
	sync   bool
	frame  [][]byte
	sizes  []int
	queued int // packets of the current frame written so far
}

// NewVideo returns a packet generator for a codec without spatial layers: vp8 or h264. track and region are written to
// each stamp.
func NewVideo(codec string, encoding uint8, track uint32, region uint8) (*Video, error) {
	clips, err := load(codec)
	if err != nil {
		return nil, err
	}
	i := min(int(encoding), len(clips)-1)
	return &Video{codec: codec, clip: clips[i], stamp: stamp.Stamp{Track: track, Region: region, Encoding: encoding, Video: true}}, nil
}

// Next starts a frame of about size bytes and returns its number of packets. The first frame must be a keyframe.
func (v *Video) Next(number uint32, key bool, size int) int {
	if key {
		v.at, v.since = 0, 0
	}
	if v.at == len(v.clip) {
		v.at = 1
	}
	v.frame = v.clip[v.at]
	v.at++
	s := &v.stamp
	s.Number, s.Key, s.Temporal, v.sync = number, key, 0, false
	if v.codec != "h264" {
		n := v.since % len(temporals)
		s.Temporal, v.sync = temporals[n], n == 1 || n == 2
	}
	v.since++
	v.id++
	if s.Temporal == 0 {
		s.Base++
		v.tl0++
	}
	minPackets := len(v.frame)
	if v.codec != "h264" {
		size = max(size, len(v.frame[0]))
	}
	v.sizes = split(v.sizes[:0], max(size, 1), minPackets)
	s.Part, s.Parts, v.queued = 0, uint8(len(v.sizes)), 0
	return len(v.sizes)
}

// split divides a frame into packets as browsers do: as few as possible, with sizes that differ by at most one byte.
func split(sizes []int, size, minPackets int) []int {
	const room = MaxPayload - stamp.Size - maxHead
	n := min(max((size+room-1)/room, minPackets), 255)
	for i := range n {
		sizes = append(sizes, min((size+i)/n, room))
	}
	return sizes
}

// maxHead is the maximum codec overhead per packet, before the data and after the stamp, in bytes.
const maxHead = 24

// Packet writes the next packet of the frame to buf, which must hold MaxPayload bytes, and returns its payload. last
// reports whether the packet completes the frame.
func (v *Video) Packet(buf []byte, now time.Time) (payload []byte, last bool) {
	i := v.queued
	v.queued++
	last = i == len(v.sizes)-1
	var part []byte
	if i < len(v.frame) {
		part = v.frame[i]
	}
	fill := max(v.sizes[i]-len(part), 0)
	b, covered := buf[:0], 0
	switch v.codec {
	case "vp8":
		b = v.vp8(b, i == 0)
		covered = len(b) // the checksum starts after the descriptor
		b = append(b, part...)
	case "h264":
		const aggregate, filler = 0x78, 12 // RFC 6184 section 5.7.1, ITU-T H.264 table 7-1
		if part != nil {
			b = append(append(b, aggregate), part...)
			b = binary.BigEndian.AppendUint16(b, uint16(1+fill+stamp.Size))
		}
		b = append(b, filler)
	}
	b = append(b, noise[i:][:fill]...)
	b = b[:len(b)+stamp.Size]
	v.stamp.Sent, v.stamp.Part = time.Duration(now.UnixNano()), uint8(i)
	v.stamp.Put(b[covered:])
	v.stamp.Packet++
	return b, last
}

// vp8 writes the payload descriptor with a 15-bit picture ID, TL0PICIDX and TID (RFC 7741 section 4.2).
func (v *Video) vp8(b []byte, first bool) []byte {
	b = append(b, 0x80, 0xe0, 0x80|uint8(v.id>>8), uint8(v.id), v.tl0, v.stamp.Temporal<<6)
	if first {
		b[0] |= 0x10
	}
	if v.sync {
		b[5] |= 0x20
	}
	return b
}

// Stamp reads the stamp of a payload.
func Stamp(s *stamp.Stamp, payload []byte) (found, intact bool) {
	found, intact = s.Get(payload)
	if n := indexAt(payload); n > 0 && !intact { // before an index, the checksum can look like the magic number
		if before, intact := s.Get(payload[:len(payload)-n]); before {
			return true, intact
		}
	}
	return found, intact
}
