package dsp

import (
	"strings"
	"time"
)

const (
	// Rate is the sample rate in Hz.
	Rate = 48000
	// FrameTime is the duration of a frame.
	FrameTime = 20 * time.Millisecond
	// FrameSize is the number of samples in a frame.
	FrameSize = Rate / 50
)

// Frame is 20 ms of audio. Samples range from -1 to 1.
type Frame [FrameSize]float32

// Codec is an RTP audio codec.
type Codec uint8

// The supported codecs, in order of preference for phone calls.
const (
	Opus Codec = iota
	G722
	PCMA // G.711 A-law
	PCMU // G.711 mu-law
)

// Codecs returns the supported codecs, in order of preference.
func Codecs() []Codec { return []Codec{Opus, G722, PCMA, PCMU} }

// FindCodec returns the codec with the given encoding name and RTP clock rate. A rate of 0 matches any.
func FindCodec(name string, rate uint32) (Codec, bool) {
	for _, c := range Codecs() {
		if strings.EqualFold(c.String(), name) && (rate == 0 || rate == c.ClockRate()) {
			return c, true
		}
	}
	return 0, false
}

// String returns the encoding name used in SDP.
func (c Codec) String() string {
	return [...]string{Opus: "opus", G722: "G722", PCMA: "PCMA", PCMU: "PCMU"}[c]
}

// ClockRate returns the RTP clock rate, as written in SDP. For G.722 it is half the sample rate (RFC 3551, 4.5.2).
func (c Codec) ClockRate() uint32 {
	if c == Opus {
		return Rate
	}
	return 8000
}

// FrameTicks returns the RTP timestamp increment per frame.
func (c Codec) FrameTicks() uint32 { return c.ClockRate() / 50 }
