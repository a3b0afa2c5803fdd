package budget

import "encoding/binary"

const (
	// unfragmented is the B and E flags of a DATA chunk (RFC 9260 section 3.3.1).
	unfragmented = 3
	// binaryMessage is the payload protocol identifier of a binary message (RFC 8831 section 8).
	binaryMessage = 53
)

// Messages returns the complete binary messages of one stream in an SCTP packet, as slices of b. restarts is true if the
// packet starts a new association instead.
func Messages(b []byte, stream uint16) (messages [][]byte, restarts bool) {
	for b = b[min(sctpHeader, len(b)):]; len(b) >= chunkHeader; {
		n, header := int(binary.BigEndian.Uint16(b[2:])), dataHeader
		if n < chunkHeader || n > len(b) {
			break
		}
		switch b[0] {
		case chunkInit:
			return nil, true
		case chunkIData:
			header = iDataHeader
			fallthrough
		case chunkData:
			if n > header && b[1]&unfragmented == unfragmented && binary.BigEndian.Uint16(b[8:]) == stream &&
				binary.BigEndian.Uint32(b[header-4:]) == binaryMessage {
				messages = append(messages, b[header:n])
			}
		}
		b = b[min((n+3)&^3, len(b)):]
	}
	return messages, false
}
