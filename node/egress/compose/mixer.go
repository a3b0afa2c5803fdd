package compose

import (
	"encoding/binary"
	"io"
	"maps"
	"math"
	"time"

	"github.com/thesyncim/gopus"

	"maille/node/egress/file"
	"maille/relay/fault"
)

const (
	rate = 48000 // sample rate of Opus and of the mix, in Hz
	// tolerance is how far, in samples, a track may drift before it is corrected by inserting silence or dropping a
	// packet.
	tolerance = rate / 100
	// idleSamples is the length of silence after which a track's decoder may be released to save memory.
	idleSamples = 10 * rate
	// maxPacketSamples is the length of the longest Opus packet (120 ms).
	maxPacketSamples = rate * 120 / 1000
)

// mixer mixes all audio tracks by timestamp and writes interleaved stereo as 32-bit little-endian floats. Tracks are
// summed without attenuation, however many there are, so the encoder must apply a limiter.
type mixer struct {
	out     io.Writer
	tracks  map[int]*voice // by track number
	mixed   []float32      // pending output, starting at written
	written int64          // in samples
	buffer  []byte
	parser  *fault.Unit
}

// voice is the decoder state of one track.
type voice struct {
	decoder *gopus.Decoder
	next    int64 // expected start of the next packet, in samples
	pcm     []float32
	broken  bool // the decoder has panicked
}

// newMixer returns a mixer that skips the first delay samples, to compensate for encoder delay.
func newMixer(out io.Writer, delay int) *mixer {
	return &mixer{out: out, tracks: make(map[int]*voice), written: int64(delay)}
}

func samples(t time.Duration) int64 { return int64(t) * rate / int64(time.Second) }

// add decodes a packet and mixes it in. Times must increase, except for late packets. A corrupt packet is treated as
// silence.
func (v *mixer) add(s file.Sample, side Side) error {
	one := v.tracks[s.Track]
	if one == nil {
		maps.DeleteFunc(v.tracks, func(_ int, other *voice) bool { return v.written-other.next > idleSamples })
		decoder, err := gopus.NewDecoder(gopus.DefaultDecoderConfig(rate, 2))
		if err != nil {
			return err
		}
		one = &voice{decoder: decoder, pcm: make([]float32, 2*maxPacketSamples)}
		v.tracks[s.Track] = one
	}
	at := samples(s.Time)
	if one.next-at >= tolerance {
		return nil
	}
	if at-one.next < tolerance {
		at = one.next
	}
	var n int
	var err error
	one.broken = one.broken || v.parser.Do(func() { n, err = one.decoder.Decode(s.Data, one.pcm) }) != nil
	if one.broken || err != nil {
		n = int(samples(file.PacketTime(s.Data)))
		clear(one.pcm[:2*min(n, maxPacketSamples)])
	}
	one.next = at + int64(n)
	v.mix(at, one.pcm[:2*min(n, maxPacketSamples)], side)
	return nil
}

// mix adds PCM that starts at sample position at. Any part before the write position is discarded.
func (v *mixer) mix(at int64, pcm []float32, side Side) {
	if late := v.written - at; late > 0 {
		pcm, at = pcm[min(2*int(late), len(pcm)):], v.written
	}
	from := 2 * int(at-v.written)
	if more := from + len(pcm) - len(v.mixed); more > 0 {
		v.mixed = append(v.mixed, make([]float32, more)...)
	}
	to := v.mixed[from:]
	for i := 0; i+1 < len(pcm); i += 2 {
		left, right := pcm[i], pcm[i+1]
		switch middle := (left + right) / 2; side {
		case Left:
			left, right = middle, 0
		case Right:
			left, right = 0, middle
		}
		to[i] += left
		to[i+1] += right
	}
}

// writeBytes is the approximate size of each write.
const writeBytes = 64 << 10

// until writes the mix up to the given time, filling gaps with silence.
func (v *mixer) until(t time.Duration) error {
	left := 2 * int(samples(t)-v.written)
	for left > 0 {
		n := min(left, writeBytes/4)
		v.buffer = v.buffer[:0]
		for i := range n {
			sample := float32(0)
			if i < len(v.mixed) {
				sample = v.mixed[i]
			}
			v.buffer = binary.LittleEndian.AppendUint32(v.buffer, math.Float32bits(sample))
		}
		if _, err := v.out.Write(v.buffer); err != nil {
			return err
		}
		v.mixed = v.mixed[:copy(v.mixed, v.mixed[min(n, len(v.mixed)):])]
		v.written += int64(n / 2)
		left -= n
	}
	return nil
}
