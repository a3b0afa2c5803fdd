package dsp

import (
	"errors"
	"fmt"

	"github.com/thesyncim/gopus"
)

const (
	// opusBitrate is the bitrate of Opus streams sent to rooms and phones, in bits per second.
	opusBitrate = 32000
	// opusComplexity uses two thirds of the CPU time of the highest setting and sounds nearly as good.
	opusComplexity = 5

	// Audio below silentPower (-60 dBov) counts as silence. Opus packets are sent for the first dtxHangover frames of
	// silence, and then only once every dtxInterval frames (400 ms), as browsers do.
	silentPower = 1e-6
	dtxHangover = 25
	dtxInterval = 20
)

// Encoder encodes 20 ms frames into RTP payloads.
type Encoder struct {
	codec  Codec
	opus   *gopus.Encoder
	g722   *g722
	down   *downsampler
	low    []float32 // one frame at the codec's sample rate
	silent int       // number of consecutive silent frames
	packet [1275]byte
}

// NewEncoder returns an encoder for one audio stream.
func NewEncoder(c Codec) (*Encoder, error) {
	e := &Encoder{codec: c}
	switch c {
	case PCMA, PCMU:
		e.down, e.low = newDownsampler(6), make([]float32, FrameSize/6)
		return e, nil
	case G722:
		e.g722, e.down, e.low = newG722(), newDownsampler(3), make([]float32, FrameSize/3)
		return e, nil
	case Opus:
	default:
		return nil, fmt.Errorf("audio: unknown codec %d", c)
	}
	var err error
	if e.opus, err = gopus.NewEncoder(gopus.EncoderConfig{SampleRate: Rate, Channels: 1, Application: gopus.ApplicationVoIP}); err != nil {
		return nil, err
	}
	// Rooms retransmit lost packets, so in-band FEC stays off. It would reduce audio quality.
	return e, errors.Join(e.opus.SetBitrate(opusBitrate), e.opus.SetComplexity(opusComplexity),
		e.opus.SetSignal(gopus.SignalVoice), e.opus.SetFrameSize(FrameSize))
}

// Encode appends the payload for a frame to b. During prolonged silence, Opus appends nothing for most frames. The
// caller should then send no packet, and advance the RTP timestamp but not the sequence number.
func (e *Encoder) Encode(b []byte, f *Frame) ([]byte, error) {
	if e.codec == Opus {
		if e.silent++; power(f[:]) > silentPower {
			e.silent = 0
		}
		if e.silent > dtxHangover && e.silent%dtxInterval != 0 {
			return b, nil
		}
		n, err := e.opus.Encode(f[:], e.packet[:])
		if err != nil {
			return b, fmt.Errorf("audio: encode Opus: %w", err)
		}
		return append(b, e.packet[:n]...), nil
	}
	e.down.read(f, e.low)
	switch e.codec {
	case G722:
		for i := 0; i < len(e.low); i += 2 {
			b = append(b, e.g722.encode(to16(e.low[i]), to16(e.low[i+1])))
		}
	case PCMA:
		for _, v := range e.low {
			b = append(b, toALaw(to16(v)))
		}
	case PCMU:
		for _, v := range e.low {
			b = append(b, toULaw(to16(v)))
		}
	}
	return b, nil
}

func to16(v float32) int { return int(max(-1, min(v, 1)) * 32767) }
