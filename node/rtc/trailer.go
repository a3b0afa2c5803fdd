package rtc

import (
	"encoding/binary"

	"maille/relay/codec"
)

// trailerEnd is the suffix of a frame's last packet if the publisher added a packet trailer (LiveKit's
// packet_trailer_features). The byte before it is the length of the whole trailer, with its bits inverted.
const trailerEnd = "LKTS"

// withoutTrailer returns a payload without its packet trailer, if it has one.
func withoutTrailer(payload []byte) []byte {
	length := len(payload) - len(trailerEnd) - 1
	if length < 0 || string(payload[length+1:]) != trailerEnd {
		return payload
	}
	n := int(^payload[length])
	if n <= len(trailerEnd) || n > len(payload) {
		return payload
	}
	return payload[:len(payload)-n]
}

// cutTrailer is like withoutTrailer, but keeps an aggregation packet valid. The publisher appends the trailer before it
// packetizes the frame, so the size of the last NAL unit includes it. Such a payload is rewritten into the buffer after
// head, because other subscribers share it.
func cutTrailer(head, payload []byte, c codec.Codec) []byte {
	cut := withoutTrailer(payload)
	if len(cut) == len(payload) {
		return payload
	}
	at, aggregated := c.LastUnit(payload)
	switch {
	case !aggregated:
		return cut
	case at >= len(cut): // the trailer would span several units
		return payload
	}
	cut = append(head, cut...)[len(head):]
	binary.BigEndian.PutUint16(cut[at-codec.UnitSizeBytes:], uint16(len(cut)-at))
	return cut
}
