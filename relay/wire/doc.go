// Package wire encodes and decodes the datagrams that nodes send to each other on a link.
//
// A media datagram is called a bundle, and consists of a three-byte header followed by frames. A frame contains one RTP
// packet, or half of an oversized one, with the RTP header replaced by a header of 11 to 26 bytes. Reports, repair
// requests, parity and probes are sent as separate datagrams. The package does not allocate.
package wire

import "errors"

// MaxDatagram is the maximum datagram size on a link. With QUIC, UDP and IPv6 headers it comes to 1,274 bytes, which is
// within the IPv6 minimum MTU. Some tunnels drop larger packets.
const MaxDatagram = 1200

// Type is the first byte of every datagram.
type Type uint8

const (
	TypeMedia  Type = 1 // a bundle of frames
	TypeReport Type = 2 // arrival report, from receiver to sender
	TypeAsk    Type = 3 // repair request for packets that the receiver is missing
	TypeProbe  Type = 4 // liveness probe; the reply is TypeEcho
	TypeEcho   Type = 5
	TypePadded Type = 6 // a bundle followed by padding that ends with its two-byte length
	// The types 7 to 9 are reserved.

	TypeProtected Type = 10 // a bundle followed by its two-byte index
	TypeParity    Type = 11
	TypeTails     Type = 12 // tail loss probe

	TypeTransit Type = 13 // path delay measurement
	TypeTime    Type = 14 // the sender's wall clock
)

// Decoding errors. Callers only count them.
var (
	ErrShort   = errors.New("wire: truncated datagram")
	ErrInvalid = errors.New("wire: field out of range")
)

// TypeOf returns the type of a datagram, or 0 if it is empty.
func TypeOf(b []byte) Type {
	if len(b) == 0 {
		return 0
	}
	return Type(b[0])
}
