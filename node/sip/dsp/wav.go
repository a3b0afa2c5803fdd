package dsp

import (
	"encoding/binary"
	"errors"
	"math"
)

// The range of WAV files that are read. Audio editors offer sample rates up to 192 kHz and up to 7.1 channels.
const (
	minWAVRate, maxWAVRate = 8000, 192000
	maxWAVChannels         = 8
)

// WAV format tags (RFC 2361, appendix A).
const (
	wavPCM, wavFloat, wavALaw, wavULaw = 1, 3, 6, 7
	// wavExtensible has the actual tag at the start of a GUID at byte 24. Encoders use it for more than 16 bits.
	wavExtensible = 0xfffe
)

// wavEncoding is a format tag and the size of a sample in bytes.
type wavEncoding struct{ tag, size int }

// wavDecoders convert one sample to a value between -1 and 1.
var wavDecoders = map[wavEncoding]func([]byte) float32{
	{wavPCM, 1}: func(b []byte) float32 { return float32(int(b[0])-128) / 128 }, // the only unsigned size
	{wavPCM, 2}: top16,
	{wavPCM, 3}: top16,
	{wavPCM, 4}: top16,
	{wavFloat, 4}: func(b []byte) float32 {
		return clampFloat(float64(math.Float32frombits(binary.LittleEndian.Uint32(b))))
	},
	{wavFloat, 8}: func(b []byte) float32 { return clampFloat(math.Float64frombits(binary.LittleEndian.Uint64(b))) },
	{wavALaw, 1}:  func(b []byte) float32 { return alaw[b[0]] },
	{wavULaw, 1}:  func(b []byte) float32 { return ulaw[b[0]] },
}

// top16 decodes the 16 most significant bits of a sample, which is all that a Clip keeps.
func top16(b []byte) float32 { return float32(int16(binary.LittleEndian.Uint16(b[len(b)-2:]))) / 32768 }

func clampFloat(v float64) float32 {
	if math.IsNaN(v) {
		return 0
	}
	return float32(max(-1, min(v, 1)))
}

// wavFormat is the content of a WAV file's format chunk.
type wavFormat struct {
	wavEncoding
	channels, rate int
}

func parseWAVFormat(chunk []byte) (f wavFormat, err error) {
	field := func(at int) int { return int(binary.LittleEndian.Uint16(chunk[at:])) }
	f.tag, f.size = field(0), (field(14)+7)/8
	f.channels, f.rate = field(2), int(binary.LittleEndian.Uint32(chunk[4:]))
	if f.tag == wavExtensible && len(chunk) >= 26 {
		f.tag = field(24)
	}
	switch {
	case wavDecoders[f.wavEncoding] == nil:
		err = unsupported("the WAV file has format %#x with %d bits per sample, not PCM, floating point, µ-law or A-law", f.tag, field(14))
	case f.channels < 1 || f.channels > maxWAVChannels:
		err = unsupported("the WAV file has %d channels, not 1 to %d", f.channels, maxWAVChannels)
	case f.rate < minWAVRate || f.rate > maxWAVRate:
		err = unsupported("the WAV file has a sample rate of %d Hz, not %d to %d", f.rate, minWAVRate, maxWAVRate)
	}
	return f, err
}

// decode downmixes samples to mono at Rate.
func (f wavFormat) decode(data []byte) (Clip, error) {
	n := len(data) / f.size / f.channels
	if n > maxClip/Rate*f.rate {
		return nil, errTooLong
	}
	mono, sample := make([]float32, n), wavDecoders[f.wavEncoding]
	for i := range n * f.channels {
		mono[i/f.channels] += sample(data[i*f.size:][:f.size]) / float32(f.channels)
	}
	return Clip{}.add(resample(mono, f.rate))
}

// readWAV decodes the chunks of a WAV file.
func readWAV(chunks []byte) (Clip, error) {
	var format wavFormat
	for len(chunks) >= 8 {
		// A program that writes to a pipe cannot go back to fill in the size, and states the maximum.
		name, size := string(chunks[:4]), int(min(int64(binary.LittleEndian.Uint32(chunks[4:])), int64(len(chunks)-8)))
		body := chunks[8:][:size]
		switch {
		case name == "fmt " && size >= 16:
			var err error
			if format, err = parseWAVFormat(body); err != nil {
				return nil, err
			}
		case name == "data" && format.rate > 0:
			return format.decode(body)
		}
		chunks = chunks[min(8+size+size%2, len(chunks)):]
	}
	return nil, errors.New("the WAV file ends before its audio starts; copy or export it again")
}
