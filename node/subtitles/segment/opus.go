package segment

import (
	"time"

	"github.com/thesyncim/gopus"
)

const (
	// The duration of a packet is a multiple of minOpusDuration, up to maxOpusDuration (RFC 6716, 2.1.4).
	minOpusDuration = 2500 * time.Microsecond
	maxOpusDuration = 120 * time.Millisecond
	// maxPayloadSize is the Ethernet MTU, in bytes.
	maxPayloadSize = 1500
	// maxSilenceSize is the size of a CELT silence frame with its TOC byte. DTX packets are smaller.
	maxSilenceSize = 3
)

// opusDuration returns the duration of a packet (RFC 6716, 3.2), or 0 if its header is invalid.
func opusDuration(payload []byte) time.Duration {
	if len(payload) == 0 || len(payload) > maxPayloadSize {
		return 0
	}
	toc := gopus.ParseTOC(payload[0])
	frames := [...]int{1, 2, 2, 0}[toc.FrameCode]
	if frames == 0 && len(payload) > 1 {
		frames = int(payload[1] & 0x3f)
	}
	if d := time.Duration(frames*toc.FrameSize) * time.Second / clockRate; d <= maxOpusDuration {
		return d
	}
	return 0
}

// opusInactive reports whether the encoder marked a packet as silence or background noise. A SILK or hybrid frame
// starts with one voice activity flag for each 20 ms, which can be read without the range decoder (RFC 6716, 4.2.3).
func opusInactive(payload []byte) bool {
	if len(payload) <= maxSilenceSize {
		return true
	}
	toc := gopus.ParseTOC(payload[0])
	flags := max(1, toc.FrameSize/(clockRate/50))
	return toc.Mode != gopus.ModeCELT && toc.FrameCode == 0 && payload[1]>>(8-flags) == 0
}
