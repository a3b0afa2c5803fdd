package wire

import "encoding/binary"

// BundleHeader is the size of a bundle header, which contains the datagram's type and sequence number.
const BundleHeader = 3

// Bundle builds one media datagram.
type Bundle struct {
	buf    []byte
	max    int
	frames int
	closed bool
}

// NewBundle starts a bundle of at most max bytes in buf[:0], which should have that capacity.
func NewBundle(buf []byte, t Type, max int) Bundle {
	return Bundle{buf: append(buf[:0], byte(t), 0, 0), max: max}
}

// Add appends a frame. It returns false if the frame does not fit. The frame's length field is omitted if no further
// frame could fit after it.
func (b *Bundle) Add(f *Frame) bool {
	left := b.max - len(b.buf) - f.Size(false)
	if b.closed || left < 0 {
		return false
	}
	last := left < minFrame
	b.buf = f.append(b.buf, last)
	b.frames++
	b.closed = last
	return true
}

// Frames returns the number of frames.
func (b *Bundle) Frames() int { return b.frames }

// Len returns the current size of the datagram.
func (b *Bundle) Len() int { return len(b.buf) }

// Full reports whether no further frame fits.
func (b *Bundle) Full() bool { return b.closed || b.Left() < minFrame }

// Left returns how many bytes still fit.
func (b *Bundle) Left() int { return b.max - len(b.buf) }

// Holds reports whether the frame would fit into an empty bundle of this size without Split.
func (b *Bundle) Holds(f *Frame) bool { return f.FitsIn(b.max) }

// Seal writes the sequence number and returns the finished datagram.
func (b *Bundle) Seal(seq uint16) []byte {
	binary.BigEndian.PutUint16(b.buf[1:], seq)
	return b.buf
}

// Pad extends the datagram to at least size bytes. size must either equal the bundle's limit or be at least two bytes
// below it. If size equals the limit and the datagram is only one byte short, Pad does nothing. No frames can be added
// after padding.
func (b *Bundle) Pad(size int) {
	short := size - len(b.buf)
	if short <= 0 || size == b.max && short < padTrailer {
		return
	}
	b.closed = true
	b.buf[0] = byte(TypePadded)
	n := max(short, padTrailer)
	b.buf = append(b.buf, make([]byte, n-padTrailer)...)
	b.buf = binary.BigEndian.AppendUint16(b.buf, uint16(n))
}

const padTrailer = 2

// ParseBundle returns the sequence number of the datagram and the encoded frames.
func ParseBundle(b []byte) (seq uint16, frames []byte, err error) {
	if len(b) < BundleHeader {
		return 0, nil, ErrShort
	}
	frames = b[BundleHeader:]
	if Type(b[0]) == TypePadded {
		if len(frames) < padTrailer {
			return 0, nil, ErrShort
		}
		n := int(binary.BigEndian.Uint16(frames[len(frames)-padTrailer:]))
		if n < padTrailer || n > len(frames) {
			return 0, nil, ErrInvalid
		}
		frames = frames[:len(frames)-n]
	}
	return binary.BigEndian.Uint16(b[1:]), frames, nil
}
