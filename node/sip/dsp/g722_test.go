package dsp

import (
	"hash/crc32"
	"testing"
)

// The encoded bytes and decoded samples match the output of ffmpeg 5.1.
func TestG722(t *testing.T) {
	x, sample := uint32(1), 0
	next := func() int {
		x = x*1664525 + 1013904223
		v := (int(x>>16) - 32768) * (1 + sample/2000%8) >> 4
		sample++
		return v
	}
	encoder, decoder := newG722(), newG722()
	var packets, samples []byte
	for range 16000 {
		first, second := next(), next()
		b := encoder.encode(first, second)
		packets = append(packets, b)
		first, second = decoder.decode(b)
		samples = append(samples, byte(first), byte(first>>8), byte(second), byte(second>>8))
	}
	if got := crc32.ChecksumIEEE(packets); got != 0xad277f58 {
		t.Errorf("packets have the checksum %#x", got)
	}
	if got := crc32.ChecksumIEEE(samples); got != 0x0c2d344c {
		t.Errorf("samples have the checksum %#x", got)
	}
}
