package readback

import (
	"errors"
	"math"
	"math/bits"
	"time"
)

const matroskaMagic = "\x1a\x45\xdf\xa3"

// Element IDs (RFC 9559 section 5.1).
const (
	idSegment        = 0x18538067
	idInfo           = 0x1549a966
	idTimestampScale = 0x2ad7b1
	idDuration       = 0x4489
	idTracks         = 0x1654ae6b
	idTrackEntry     = 0xae
	idTrackType      = 0x83
	idCluster        = 0x1f43b675
	idTimestamp      = 0xe7
	idSimpleBlock    = 0xa3

	videoTrackType = 1
)

var errTruncated = errors.New("the file is truncated")

type matroskaReader struct {
	*Media
	scale   time.Duration // the unit of timestamps
	cluster int64         // the timestamp of the current cluster
}

// read parses a sequence of elements.
func (r *matroskaReader) read(b []byte) error {
	for len(b) > 0 {
		id, rest := cutVint(b)
		size, rest := cutVint(rest)
		length := bigEndian(size) &^ (1 << (7 * len(size))) // without the marker bit
		if size == nil || length > uint64(len(rest)) {
			return errTruncated
		}
		if err := r.element(bigEndian(id), rest[:length]); err != nil {
			return err
		}
		b = rest[length:]
	}
	return nil
}

func (r *matroskaReader) element(id uint64, body []byte) error {
	switch id {
	case idSegment, idInfo, idTracks, idTrackEntry, idCluster:
		return r.read(body)
	case idTimestampScale:
		r.scale = time.Duration(bigEndian(body))
	case idDuration:
		units := math.Float64frombits(bigEndian(body))
		if len(body) == 4 {
			units = float64(math.Float32frombits(uint32(bigEndian(body))))
		}
		r.Duration = time.Duration(units * float64(r.scale))
	case idTrackType:
		if bigEndian(body) == videoTrackType {
			r.VideoTracks++
		}
	case idTimestamp:
		r.cluster = int64(bigEndian(body))
	case idSimpleBlock:
		const headerSize = 3 // after the track number: a relative timestamp and the flags
		_, block := cutVint(body)
		if len(block) < headerSize {
			return errTruncated
		}
		r.add(block[headerSize:], time.Duration(r.cluster+int64(int16(bigEndian(block[:2]))))*r.scale)
	}
	return nil
}

// cutVint splits b after a variable-size integer (RFC 8794 section 4). Both results are nil if b is too short.
func cutVint(b []byte) (vint, rest []byte) {
	if len(b) == 0 || bits.LeadingZeros8(b[0]) >= min(len(b), 8) {
		return nil, nil
	}
	size := bits.LeadingZeros8(b[0]) + 1
	return b[:size], b[size:]
}

func bigEndian(b []byte) (n uint64) {
	for _, digit := range b {
		n = n<<8 | uint64(digit)
	}
	return n
}
