// Package stamp embeds the send time, the track and the position within the track in each media packet, so that a
// receiver can measure latency, loss, reordering, duplication and corruption from the stream alone.
//
// The stamp is at the end of the payload, because servers forward payloads unchanged. Header extensions are not
// reliable: not all servers forward abs-capture-time, and it has no field for a sequence number. Decoders never read the
// stamp; see package clip for how each codec's data ends before it. A checksum covers the stamp and the preceding
// payload, except for the codec's payload descriptor, which servers rewrite.
package stamp

import (
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"
	"time"
)

// Stamp describes one packet.
type Stamp struct {
	Sent time.Duration // Unix time on the sender's clock
	// Track is the ID returned by the Track function. It stays the same when the publisher reconnects.
	Track  uint32
	Region uint8 // index into the run's list of regions
	// Number counts the frames that the camera captured, or the audio packets that contained speech. It keeps advancing
	// while there are no subscribers or the publisher is reconnecting, but not while the track is muted.
	Number uint32
	Packet uint16 // packet counter within one encoding
	// Encoding is 0 for a camera's lowest encoding. Base counts that encoding's frames in temporal layer 0. If Layered
	// is set, Base is instead the distance in pictures to the frame's reference, and Key applies to all spatial layers.
	// In audio, Base is the low bits of the packet's slot in its room's script.
	Encoding, Temporal uint8
	Base               uint16
	// Part is the packet's zero-based index within its frame, and Parts is the number of packets in the frame.
	Part, Parts uint8
	Key, Video  bool
	// Layered is set if Encoding is a spatial layer of a single stream (SVC).
	Layered bool
	// Voice is set if an audio packet contains speech rather than background noise.
	Voice bool
}

const (
	// Size is the size of a stamp in bytes.
	Size  = 32
	magic = 0x6d62 // distinguishes stamped payloads from those of real clients
	// mask is XORed with the stamp so that most stamps contain no zero bytes. In H264, a run of zeros begins a start
	// code.
	mask = 0xa5a5a5a5_a5a5a5a5
)

const (
	flagKey = 1 << iota
	flagVideo
	flagVoice
	flagLayered
)

// Track returns the ID of a track, derived from its publisher's identity and its source, such as a camera.
func Track(identity string, source int32) uint32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(identity))
	_, _ = h.Write([]byte{byte(source)})
	return h.Sum32()
}

// flip XORs a stamp with mask, so a second call restores it.
func flip(b *[Size]byte) {
	for i := 0; i < Size; i += 8 {
		binary.LittleEndian.PutUint64(b[i:], binary.LittleEndian.Uint64(b[i:])^mask)
	}
}

// Put writes the stamp to the end of b. The checksum covers all of b.
func (s *Stamp) Put(b []byte) {
	at := b[len(b)-Size:]
	binary.BigEndian.PutUint64(at, uint64(s.Sent))
	binary.BigEndian.PutUint32(at[8:], s.Track)
	binary.BigEndian.PutUint32(at[12:], s.Number)
	binary.BigEndian.PutUint16(at[16:], s.Packet)
	binary.BigEndian.PutUint16(at[18:], s.Base)
	at[20], at[21], at[22] = s.Region, s.Part, s.Parts
	at[23] = s.Encoding<<6 | s.Temporal<<4&0x30
	if s.Key {
		at[23] |= flagKey
	}
	if s.Video {
		at[23] |= flagVideo
	}
	if s.Voice {
		at[23] |= flagVoice
	}
	if s.Layered {
		at[23] |= flagLayered
	}
	binary.BigEndian.PutUint16(at[24:], uint16(len(b)))
	binary.BigEndian.PutUint16(at[26:], magic)
	flip((*[Size]byte)(at))
	binary.BigEndian.PutUint32(at[Size-4:], crc32.ChecksumIEEE(b[:len(b)-4]))
}

// Get reads the stamp at the end of a payload. found reports whether there is one, and intact whether its checksum is
// correct.
func (s *Stamp) Get(b []byte) (found, intact bool) {
	if len(b) < Size {
		return false, false
	}
	at := [Size]byte(b[len(b)-Size:])
	flip(&at)
	if binary.BigEndian.Uint16(at[26:]) != magic {
		return false, false
	}
	*s = Stamp{
		Sent:  time.Duration(binary.BigEndian.Uint64(at[:])),
		Track: binary.BigEndian.Uint32(at[8:]), Number: binary.BigEndian.Uint32(at[12:]),
		Packet: binary.BigEndian.Uint16(at[16:]), Base: binary.BigEndian.Uint16(at[18:]),
		Region: at[20], Part: at[21], Parts: at[22], Encoding: at[23] >> 6, Temporal: at[23] >> 4 & 3,
		Key: at[23]&flagKey != 0, Video: at[23]&flagVideo != 0, Voice: at[23]&flagVoice != 0, Layered: at[23]&flagLayered != 0,
	}
	covered := int(binary.BigEndian.Uint16(at[24:]))
	if covered < Size || covered > len(b) {
		return true, false
	}
	return true, crc32.ChecksumIEEE(b[len(b)-covered:len(b)-4]) == binary.BigEndian.Uint32(b[len(b)-4:])
}
