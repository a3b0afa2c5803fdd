package fec

import (
	"encoding/binary"

	"github.com/klauspost/reedsolomon"

	"maille/relay/wire"
)

const (
	lengthSize = 2
	symbolSize = wire.MaxDatagram - wire.ParityHeader
	// MaxSource is the size of the largest source, in bytes.
	MaxSource = symbolSize - lengthSize
	// Overhead is the number of bytes by which a parity datagram exceeds the largest bundle that it protects.
	Overhead = wire.ParityHeader + lengthSize - wire.BundleHeader
	// windowSize is the maximum number of sources in one parity datagram. With 25% parity it covers a burst of about 30
	// losses. CPU time grows with it, and coefficient supports no more.
	windowSize = 128
	// The library multiplies blocks of vectorSize bytes with SIMD instructions, and any remainder byte by byte.
	vectorSize = 64
)

// field multiplies vectors in GF(2^8), modulo x^8 + x^4 + x^3 + x^2 + 1.
var field reedsolomon.LowLevel

// coefficient returns the weight of a source in a parity datagram. It is part of the wire format. The weights form a
// Cauchy matrix, in which every square submatrix is invertible.
func coefficient(row uint8, index uint16) byte {
	return reedsolomon.Inv((row | windowSize) ^ byte(index%windowSize))
}

// symbol is a source preceded by its length, or a linear combination of such symbols.
type symbol struct {
	b    [(symbolSize + vectorSize - 1) / vectorSize * vectorSize]byte
	size int // b is zero from here on
}

func (s *symbol) resize(size int) []byte {
	clear(s.b[size:max(size, s.size)])
	s.size = size
	return s.b[:size]
}

func (s *symbol) setSource(source []byte) {
	b := s.resize(lengthSize + len(source))
	binary.BigEndian.PutUint16(b, uint16(len(source)))
	copy(b[lengthSize:], source)
}

// source is the inverse of setSource. It returns false if the length is invalid.
func (s *symbol) source() ([]byte, bool) {
	end := lengthSize + int(binary.BigEndian.Uint16(s.b[:]))
	if end > s.size {
		return nil, false
	}
	return s.b[lengthSize:end], true
}

// add adds a multiple of another symbol. In GF(2^8), this is also subtraction.
func (s *symbol) add(factor byte, other *symbol) {
	field.GalMulSliceXor(factor, other.b[:(other.size+vectorSize-1)/vectorSize*vectorSize], s.b[:])
	s.size = max(s.size, other.size)
}
