package dsp

import "math/bits"

// Lookup tables that map each G.711 byte to a sample between -1 and 1.
var alaw, ulaw [256]float32

func init() {
	for i := range 256 {
		alaw[i] = float32(fromALaw(byte(i))) / 32768
		ulaw[i] = float32(fromULaw(byte(i))) / 32768
	}
}

// fromALaw decodes an A-law byte to a 16-bit sample. Even bits are inverted on the wire.
func fromALaw(b byte) int {
	b ^= 0x55
	exponent, mantissa := int(b>>4&7), int(b&15)
	v := mantissa<<4 + 8
	if exponent > 0 {
		v = (v + 256) << (exponent - 1)
	}
	if b&0x80 == 0 {
		return -v
	}
	return v
}

func toALaw(v int) byte {
	sign := byte(0x80)
	if v < 0 {
		v, sign = -v-1, 0
	}
	v = min(v, 32767) >> 4
	if v < 32 { // the two lowest segments have the same step size
		return (sign | byte(v)) ^ 0x55
	}
	exponent := bits.Len(uint(v)) - 5
	return (sign | byte(exponent+1)<<4 | byte(v>>exponent&15)) ^ 0x55
}

// ulawBias shifts the segment boundaries to powers of two.
const ulawBias = 132

// fromULaw decodes a mu-law byte to a 16-bit sample. All bits are inverted on the wire.
func fromULaw(b byte) int {
	b = ^b
	v := (int(b&15)<<3+ulawBias)<<(b>>4&7) - ulawBias
	if b&0x80 != 0 {
		return -v
	}
	return v
}

func toULaw(v int) byte {
	sign := byte(0)
	if v < 0 {
		v, sign = -v, 0x80
	}
	v = min(v, 32767-ulawBias) + ulawBias
	exponent := bits.Len(uint(v)) - 8
	return ^(sign | byte(exponent)<<4 | byte(v>>(exponent+3)&15))
}
