package dsp

import (
	"errors"
	"fmt"

	"github.com/thesyncim/gopus"
)

// maxPacket is the maximum packet duration in samples (120 ms).
const maxPacket = 6 * FrameSize

var errLength = errors.New("audio: a packet is empty or longer than 120 ms")

// decoder decodes the payloads of one audio stream.
type decoder struct {
	codec Codec
	opus  *gopus.Decoder
	g722  *g722
	up    *upsampler
}

func newDecoder(c Codec) (*decoder, error) {
	switch c {
	case Opus:
		d, err := gopus.NewDecoder(gopus.DefaultDecoderConfig(Rate, 1))
		return &decoder{codec: c, opus: d}, err
	case G722:
		return &decoder{codec: c, g722: newG722(), up: newUpsampler(3)}, nil
	case PCMA, PCMU:
		return &decoder{codec: c, up: newUpsampler(6)}, nil
	}
	return nil, fmt.Errorf("audio: unknown codec %d", c)
}

// decode decodes a packet into out and returns the number of samples.
func (d *decoder) decode(payload []byte, out []float32) (int, error) {
	if len(payload) == 0 || d.codec != Opus && len(payload)*6 > maxPacket {
		return 0, errLength
	}
	rest := out
	switch d.codec {
	case Opus:
		n, err := d.opus.Decode(payload, out)
		limit(out[:max(n, 0)])
		return n, err
	case G722:
		for _, b := range payload {
			first, second := d.g722.decode(b)
			rest = d.up.write(float32(first)/32768, rest)
			rest = d.up.write(float32(second)/32768, rest)
		}
	case PCMA:
		for _, b := range payload {
			rest = d.up.write(alaw[b], rest)
		}
	case PCMU:
		for _, b := range payload {
			rest = d.up.write(ulaw[b], rest)
		}
	}
	return len(out) - len(rest), nil
}

// redundant reports whether a packet carries in-band FEC that recover can use.
func (d *decoder) redundant(payload []byte) bool {
	return d.codec == Opus && gopus.PacketHasLBRR(payload)
}

// recover fills out with the audio of a lost packet, using the FEC in the next packet or the codec's packet loss
// concealment. It returns false if the codec supports neither.
func (d *decoder) recover(next []byte, out []float32) bool {
	if d.codec != Opus {
		return false
	}
	n, err := d.opus.DecodeWithFEC(next, out, next != nil)
	limit(out)
	return err == nil && n == len(out)
}

// limit clamps samples to the range -1 to 1. Corrupt packets can decode to huge values.
func limit(pcm []float32) {
	for i, v := range pcm {
		if !(v >= -1 && v <= 1) { // also true for NaN
			pcm[i] = 0
			if v > 1 {
				pcm[i] = 1
			} else if v < -1 {
				pcm[i] = -1
			}
		}
	}
}
