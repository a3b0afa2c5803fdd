// Package stamp puts into each media packet when it was sent and which part of which track it is, so that a
// receiver measures delay, loss, order, repetition and damage from one stream.
//
// The stamp is at the end of the payload, because servers forward payloads as they are. Header extensions are
// a server's choice: abs-capture-time is not forwarded by all, and has no room for a number. Decoders do not
// read as far as the stamp: see package clip for how each codec ends before it. A checksum covers the stamp and
// what is before it, except for the codec's descriptor, which servers rewrite.
package stamp

import (
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"
	"time"
)

// Stamp describes one packet.
type Stamp struct {
	Sent time.Duration // since 1970, by the clock of the sender
	// Track is what Track returns for the publisher's identity and the source. It stays the same when a
	// publisher reconnects.
	Track  uint32
	Region uint8 // index in the list of all regions of the run
	// Number counts the pictures that the camera took, or the packets in which somebody spoke. It goes
	// on while nobody subscribes or the publisher reconnects, but not while it is muted.
	Number uint32
	Packet uint16 // counts the packets of one encoding
	// Encoding is 0 for the smallest of a camera. Base counts its pictures in temporal layer 0. If Layered is set, Base is
	// how many pictures back the frame is that this one refers to, and Key is about the whole picture.
	Encoding, Temporal uint8
	Base               uint16
	// The packet is number Part (from 0) of Parts of a picture.
	Part, Parts uint8
	Key, Video  bool
	// Layered says that Encoding is a spatial layer of one stream (SVC).
	Layered bool
	// Voice says that somebody speaks in an audio packet. Others have background noise.
	Voice bool
}

const (
	// Size is the number of bytes of a stamp.
	Size  = 32
	magic = 0x6d62 // marks payloads of this package; others come from participants with real cameras
	// mask keeps zero bytes out of most stamps: in H264, several in a row begin something new.
	mask = 0xa5
)

const (
	flagKey = 1 << iota
	flagVideo
	flagVoice
	flagLayered
)

// Track returns the number of a track by its publisher's identity and its source, such as a camera.
func Track(identity string, source int32) uint32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(identity))
	_, _ = h.Write([]byte{byte(source)})
	return h.Sum32()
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
	for i := range at[:Size-4] {
		at[i] ^= mask
	}
	binary.BigEndian.PutUint32(at[Size-4:], crc32.ChecksumIEEE(b[:len(b)-4]))
}

// Get reads the stamp at the end of a payload. It returns false if there is none. Intact says whether what Put
// covered has arrived as it was.
func (s *Stamp) Get(b []byte) (found, intact bool) {
	if len(b) < Size {
		return false, false
	}
	var at [Size - 4]byte
	for i, c := range b[len(b)-Size : len(b)-4] {
		at[i] = c ^ mask
	}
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
