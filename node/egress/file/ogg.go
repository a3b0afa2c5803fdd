package file

import (
	"encoding/binary"
	"io"
	"time"
)

// oggWriter writes the Opus packets of a track as an Ogg file (RFC 7845), filling gaps with silence.
type oggWriter struct {
	w       io.Writer
	track   int
	gaps    gapFiller
	page    []byte // packets of the current page
	lacing  []byte // lacing values for those packets
	samples uint64 // granule position at the end of the page, at 48 kHz
	pages   uint32
}

const (
	oggSerial = 1
	// oggPage is the approximate duration of a page. Players seek to page boundaries.
	oggPage = time.Second
	// maxLacing is the maximum number of lacing values in a page.
	maxLacing = 255

	oggFirst, oggLast = 2, 4 // flags of the first and the last page
)

func newOgg(w io.Writer, track int) (*oggWriter, error) {
	o := &oggWriter{w: w, track: track}
	if err := o.packet(opusHead(), 0); err != nil {
		return nil, err
	}
	if err := o.flush(oggFirst); err != nil {
		return nil, err
	}
	tags := binary.LittleEndian.AppendUint32([]byte("OpusTags"), uint32(len("maille")))
	tags = binary.LittleEndian.AppendUint32(append(tags, "maille"...), 0)
	if err := o.packet(tags, 0); err != nil {
		return nil, err
	}
	return o, o.flush(0)
}

func (o *oggWriter) add(s Sample) error {
	if s.Track != o.track {
		return nil
	}
	return o.gaps.add(s.Time, s.Data, o.writeAudio)
}

func (o *oggWriter) writeAudio(packet []byte) error { return o.packet(packet, PacketTime(packet)) }

// packet adds a packet to the current page.
func (o *oggWriter) packet(b []byte, duration time.Duration) error {
	need := len(b)/255 + 1
	if len(o.lacing)+need > maxLacing {
		if err := o.flush(0); err != nil {
			return err
		}
	}
	for range need - 1 {
		o.lacing = append(o.lacing, 255)
	}
	o.lacing = append(o.lacing, byte(len(b)%255))
	o.page = append(o.page, b...)
	before := o.samples
	o.samples += uint64(duration * 48000 / time.Second)
	const page = uint64(oggPage * 48000 / time.Second)
	if before/page != o.samples/page {
		return o.flush(0)
	}
	return nil
}

// flush writes the page (RFC 3533 section 6).
func (o *oggWriter) flush(flags byte) error {
	b := append([]byte("OggS"), 0, flags)
	b = binary.LittleEndian.AppendUint64(b, o.samples)
	b = binary.LittleEndian.AppendUint32(b, oggSerial)
	b = binary.LittleEndian.AppendUint32(b, o.pages)
	const sum = 22 // offset of the checksum
	b = append(b, 0, 0, 0, 0, byte(len(o.lacing)))
	b = append(append(b, o.lacing...), o.page...)
	binary.LittleEndian.PutUint32(b[sum:], oggChecksum(b))
	o.pages++
	o.page, o.lacing = o.page[:0], o.lacing[:0]
	_, err := o.w.Write(b)
	return err
}

// finish pads with silence up to end and writes the last page.
func (o *oggWriter) finish(end time.Duration) ([]byte, error) {
	if err := o.gaps.fill(end, o.writeAudio); err != nil {
		return nil, err
	}
	return nil, o.flush(oggLast)
}

var oggTable = func() (t [256]uint32) {
	for i := range t {
		r := uint32(i) << 24
		for range 8 {
			if r&(1<<31) != 0 {
				r = r<<1 ^ 0x04c11db7
			} else {
				r <<= 1
			}
		}
		t[i] = r
	}
	return t
}()

func oggChecksum(b []byte) (sum uint32) {
	for _, v := range b {
		sum = sum<<8 ^ oggTable[byte(sum>>24)^v]
	}
	return sum
}
