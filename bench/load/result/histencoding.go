package result

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"
	"sync"
)

// The cookies of HdrHistogram's V2 format.
const plainCookie, compressedCookie = 0x1c849313, 0x1c849314

// zlibWriters are pooled, because each uses about 1 MB. The library's encoder allocates one for each histogram.
var zlibWriters = sync.Pool{New: func() any {
	w, _ := zlib.NewWriterLevel(nil, zlib.HuffmanOnly) // the level is valid; counts rarely repeat in sequences
	return w
}}

// encodeBuckets returns a histogram in HdrHistogram's format: V2, compressed, in base64.
func encodeBuckets(buckets []int64) ([]byte, error) {
	counts := make([]byte, 0, len(buckets))
	zeros := int64(0)
	for _, n := range trimZeros(buckets) {
		if n == 0 {
			zeros++
			continue
		}
		if zeros > 0 {
			counts = binary.AppendVarint(counts, -zeros) // a negative number is a run of empty buckets
		}
		counts, zeros = binary.AppendVarint(counts, n), 0
	}
	be := binary.BigEndian
	var header []byte
	for _, word := range []uint32{plainCookie, uint32(len(counts)), 0, digits} { // 0 is the index offset
		header = be.AppendUint32(header, word)
	}
	for _, word := range []uint64{1, uint64(highest.Microseconds()), math.Float64bits(1)} { // the range and its scale
		header = be.AppendUint64(header, word)
	}
	var compressed bytes.Buffer
	z := zlibWriters.Get().(*zlib.Writer)
	defer zlibWriters.Put(z)
	z.Reset(&compressed)
	_, err := z.Write(append(header, counts...))
	err = errors.Join(err, z.Close())
	b := be.AppendUint32(be.AppendUint32(nil, compressedCookie), uint32(compressed.Len()))
	return base64.StdEncoding.AppendEncode(nil, append(b, compressed.Bytes()...)), err
}
