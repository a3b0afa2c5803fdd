package codec

import mathbits "math/bits"

// bitReader reads a bit string, most significant bit first. Reading past the end returns zeros and sets short.
type bitReader struct {
	b     []byte
	at    int // read position in bits
	short bool
}

func (r *bitReader) get(n int) (v uint32) {
	if r.at+n > 8*len(r.b) {
		r.short, r.at = true, 8*len(r.b)
		return 0
	}
	for range n {
		v = v<<1 | uint32(r.b[r.at/8]>>(7-r.at%8)&1)
		r.at++
	}
	return v
}

func (r *bitReader) flag() bool { return r.get(1) != 0 }

// nonSymmetric reads a variable-length value less than n (ns(n) in the AV1 bitstream specification, section 4.10.7).
func (r *bitReader) nonSymmetric(n uint32) uint32 {
	w := mathbits.Len32(n)
	spare := uint32(1)<<w - n
	v := r.get(w - 1)
	if v < spare {
		return v
	}
	return v<<1 - spare + r.get(1)
}
