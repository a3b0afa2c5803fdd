package codec

import "encoding/binary"

// UnitSizeBytes is the length of the size that precedes each NAL unit in an aggregation packet (RFC 6184 section 5.7.1,
// RFC 7798 section 4.4.2).
const UnitSizeBytes = 2

// LastUnit reports whether a payload is an H.264 or H.265 aggregation packet, and returns the offset of its last NAL unit.
// The offset is len(payload) if the sizes do not add up.
func (c Codec) LastUnit(payload []byte) (at int, aggregated bool) {
	switch {
	case c == H264 && len(payload) > 0 && payload[0]&0x1f == nalSTAPA:
		at = 1
	case c == H265 && len(payload) > 0 && payload[0]>>1&0x3f == h265AP:
		at = h265Header
	default:
		return 0, false
	}
	for at+UnitSizeBytes <= len(payload) {
		size := int(binary.BigEndian.Uint16(payload[at:]))
		if at += UnitSizeBytes; at+size == len(payload) {
			return at, true
		}
		at += size
	}
	return len(payload), true
}
