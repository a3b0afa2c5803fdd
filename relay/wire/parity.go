package wire

import "encoding/binary"

const (
	// ParityHeader is the size of a parity datagram without its data.
	ParityHeader = BundleHeader + 2 + 1 + 1
	indexTrailer = 2
)

// Parity is a datagram from which lost bundles can be recovered (see package link/fec):
//
//	type u8, seq u16, last u16, count u8, row u8, data
type Parity struct {
	Seq uint16 // from the same sequence as bundles, so that arrival reports include parity
	// Data combines the frames of Count consecutive protected bundles, the last of which has the index Last. Row
	// selects the coefficients.
	Last       uint16
	Count, Row uint8
	Data       []byte
}

// Size returns the encoded size in bytes.
func (p Parity) Size() int { return ParityHeader + len(p.Data) }

// AppendParity encodes a parity datagram.
func AppendParity(b []byte, p Parity) []byte {
	b = binary.BigEndian.AppendUint16(append(b, byte(TypeParity)), p.Seq)
	b = binary.BigEndian.AppendUint16(b, p.Last)
	return append(append(b, p.Count, p.Row), p.Data...)
}

// ParseParity decodes a parity datagram. Data aliases b.
func ParseParity(b []byte) (Parity, error) {
	if len(b) < ParityHeader {
		return Parity{}, ErrShort
	}
	return Parity{
		Seq: binary.BigEndian.Uint16(b[1:]), Last: binary.BigEndian.Uint16(b[3:]),
		Count: b[5], Row: b[6], Data: b[ParityHeader:],
	}, nil
}

// Encoded returns the frames of a bundle that has been neither padded nor protected.
func (b *Bundle) Encoded() []byte { return b.buf[BundleHeader:] }

// Protect appends the index by which parity refers to the bundle. The index does not count towards the bundle's size
// limit. A protected bundle cannot be padded, and no frames can be added to it.
func (b *Bundle) Protect(index uint16) {
	b.closed = true
	b.buf[0] = byte(TypeProtected)
	b.buf = binary.BigEndian.AppendUint16(b.buf, index)
}

// ParseProtected is like ParseBundle for a datagram of TypeProtected.
func ParseProtected(b []byte) (seq, index uint16, frames []byte, err error) {
	end := len(b) - indexTrailer
	if end < BundleHeader {
		return 0, 0, nil, ErrShort
	}
	return binary.BigEndian.Uint16(b[1:]), binary.BigEndian.Uint16(b[end:]), b[BundleHeader:end], nil
}
