package rtc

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
