// Package packet parses and writes RTP headers (RFC 3550) and header extensions (RFC 8285, one-byte and two-byte
// forms). The publisher's node parses each packet once, and each subscriber's node writes a new header in front of the
// unchanged payload. Neither operation allocates.
package packet

import (
	"encoding/binary"

	"maille/relay"
)

// Malformed is the error for an invalid RTP packet. Callers drop such packets and count them as
// relay.DropMalformed.
type Malformed string

func (m Malformed) Error() string { return string(m) }

// Errors returned by Parse.
const (
	ErrShort     = Malformed("rtp: packet is truncated")
	ErrVersion   = Malformed("rtp: version is not 2")
	ErrExtension = Malformed("rtp: malformed header extension")
	ErrTwice     = Malformed("rtp: duplicate header extension")
	ErrPadding   = Malformed("rtp: padding length is zero or exceeds the payload")
)

// ExtMap holds the header extension IDs negotiated for one m-line (the extmap attributes in SDP). An ID of 0 means that
// the extension was not negotiated.
type ExtMap struct {
	AudioLevel  uint8 // RFC 6464
	Descriptor  uint8 // AV1 RTP spec, dependency descriptor
	CaptureTime uint8 // abs-capture-time

	// Hop-by-hop extensions. Parse ignores them, and they are not sent over links.
	Mid          uint8
	TransportCC  uint8
	AbsSendTime  uint8
	PlayoutDelay uint8
	Allocation   uint8 // see ActiveEncodings
}

const (
	fixedHeader = 12

	profileOneByte = 0xBEDE
	profileTwoByte = 0x1000 // the low 4 bits are application-defined ("appbits")

	// In the one-byte form, the ID stopID terminates the extension list (RFC 8285 section 4.2).
	stopID = 15
)

// Parse parses the RTP packet in p.Buffer()[:n]. It sets the header fields, the end-to-end extensions listed in ids,
// and Payload, with any padding removed. Payload is empty for a padding-only packet. The layer and frame flags are set
// by package codec, and Arrived by the caller. On failure, Parse returns a Malformed error and leaves p in an undefined
// state.
func Parse(p *relay.Packet, n int, ids ExtMap) error {
	if n < fixedHeader || n > len(p.Buffer()) {
		return ErrShort
	}
	b := p.Buffer()[:n:n]
	if b[0]>>6 != 2 {
		return ErrVersion
	}
	p.Marker = b[1]&0x80 != 0
	p.PayloadType = b[1] & 0x7f
	p.Seq = binary.BigEndian.Uint16(b[2:])
	p.Timestamp = binary.BigEndian.Uint32(b[4:])
	p.SSRC = binary.BigEndian.Uint32(b[8:])
	p.Level, p.Voice, p.HasLevel = 0, false, false
	p.Descriptor, p.CaptureTime = nil, nil

	rest, ok := cut(b[fixedHeader:], 4*int(b[0]&0x0f)) // skip the CSRC list
	if !ok {
		return ErrShort
	}
	if b[0]&0x10 != 0 {
		var err error
		if rest, err = extensions(p, rest, ids); err != nil {
			return err
		}
	}
	if b[0]&0x20 != 0 {
		if len(rest) == 0 {
			return ErrPadding
		}
		pad := int(rest[len(rest)-1])
		if pad == 0 || pad > len(rest) {
			return ErrPadding
		}
		rest = rest[:len(rest)-pad]
	}
	p.Payload = rest[:len(rest):len(rest)]
	return nil
}

// cut returns b without its first n bytes.
func cut(b []byte, n int) ([]byte, bool) {
	if n > len(b) {
		return nil, false
	}
	return b[n:], true
}

// extensions reads the extension block at the start of b and returns what follows.
func extensions(p *relay.Packet, b []byte, ids ExtMap) ([]byte, error) {
	if len(b) < 4 {
		return nil, ErrShort
	}
	profile := binary.BigEndian.Uint16(b)
	block := b[4:]
	rest, ok := cut(block, 4*int(binary.BigEndian.Uint16(b[2:])))
	if !ok {
		return nil, ErrExtension
	}
	block = block[:len(block)-len(rest)]
	switch {
	case profile == profileOneByte:
		return rest, elements(p, block, ids, false)
	case profile&0xfff0 == profileTwoByte:
		return rest, elements(p, block, ids, true)
	}
	return rest, nil // extensions with an unknown profile are ignored (RFC 3550 section 5.3.1)
}

func elements(p *relay.Packet, b []byte, ids ExtMap, two bool) error {
	for len(b) > 0 {
		if b[0] == 0 {
			b = b[1:] // padding between elements
			continue
		}
		id, length, head := b[0]>>4, int(b[0]&0x0f)+1, 1
		if two {
			if len(b) < 2 {
				return ErrExtension
			}
			id, length, head = b[0], int(b[1]), 2
		} else if id == stopID {
			return nil
		}
		if head+length > len(b) {
			return ErrExtension
		}
		if err := element(p, id, b[head:head+length:head+length], ids); err != nil {
			return err
		}
		b = b[head+length:]
	}
	return nil
}

// element parses one extension element. It returns an error if a known extension appears twice, because receivers might
// disagree on which copy to use.
func element(p *relay.Packet, id uint8, body []byte, ids ExtMap) error {
	switch {
	case id == 0: // ID 0 with a non-zero length is undefined in RFC 8285
		return ErrExtension
	case id == ids.AudioLevel:
		if p.HasLevel {
			return ErrTwice
		}
		if len(body) < 1 {
			return ErrExtension
		}
		p.Level, p.Voice, p.HasLevel = body[0]&0x7f, body[0]&0x80 != 0, true
	case id == ids.Descriptor:
		if p.Descriptor != nil {
			return ErrTwice
		}
		p.Descriptor = body
	case id == ids.CaptureTime:
		if p.CaptureTime != nil {
			return ErrTwice
		}
		// The value is 8 bytes, or 16 with the estimated clock offset. Any other length belongs to an unknown version.
		if len(body) == 8 || len(body) == 16 {
			p.CaptureTime = body
		}
	}
	return nil
}
