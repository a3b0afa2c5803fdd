// Package clip generates RTP payloads with real encoded video and audio that decoders can play.
//
// Packets carry a stamp (see package stamp) that decoders ignore. A VP8 decoder stops at the end of the last partition,
// and a VP9 decoder uses the sizes in the superframe index. In H264 the stamp is in a filler NAL unit, and in Opus it
// is in the padding.
//
// The VP9 clip was recorded from Chromium with a noisy camera (svc.go). The VP8 and H264 clips are small: they show a
// moving box, and their packets are padded with noise to the sizes that a browser's camera produces.
//
// The last frame of a clip looks like an earlier one, so the clip can loop, like a camera that sends keyframes only on
// request.
package clip

import (
	"embed"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
)

//go:embed data
var data embed.FS

// Sizes are the widths and heights of a camera's simulcast encodings. At higher resolutions, VP8 keyframes would not
// fit in one packet.
var Sizes = [...][2]int{{320, 180}, {640, 360}, {960, 540}}

// Bitrates are the bitrates of the simulcast encodings in bits per second, lowest first.
var Bitrates = [...]int{150_000, 500_000, 1_500_000}

// PageBitrates are those of the built-in page in VP9 (node/web/page/client/codecs.js).
var PageBitrates = [...]int{120_000, 337_500, 935_000}

// clip is a list of frames. Each frame has one or more parts, and each part starts a new packet.
type clip [][][]byte

// parsed caches the loaded clips by codec.
var parsed sync.Map

// load returns the clips of a codec, one for each encoding.
func load(codec string) ([]clip, error) {
	if c, ok := parsed.Load(codec); ok {
		return c.([]clip), nil
	}
	b, err := data.ReadFile("data/" + codec + ".bin")
	if err != nil {
		return nil, fmt.Errorf("no clip for codec %q; use one of vp8, vp9, h264, opus", codec)
	}
	c, err := unpack(b)
	if err != nil {
		return nil, fmt.Errorf("clip for %s: %w", codec, err)
	}
	parsed.Store(codec, c)
	return c, nil
}

// pack serialises clips as nested lists with 16-bit length prefixes: the number of clips, of frames in each clip, of
// parts in each frame, and of bytes in each part.
func pack(clips []clip) (b []byte) {
	b = binary.BigEndian.AppendUint16(b, uint16(len(clips)))
	for _, c := range clips {
		b = binary.BigEndian.AppendUint16(b, uint16(len(c)))
		for _, frame := range c {
			b = binary.BigEndian.AppendUint16(b, uint16(len(frame)))
			for _, part := range frame {
				b = append(binary.BigEndian.AppendUint16(b, uint16(len(part))), part...)
			}
		}
	}
	return b
}

func unpack(b []byte) ([]clip, error) {
	short := false
	next := func() int {
		if len(b) < 2 {
			short = true
			return 0
		}
		n := int(binary.BigEndian.Uint16(b))
		b = b[2:]
		return n
	}
	clips := make([]clip, next())
	for i := range clips {
		clips[i] = make(clip, next())
		for k := range clips[i] {
			clips[i][k] = make([][]byte, next())
			for p := range clips[i][k] {
				n := next()
				if n > len(b) {
					return nil, errors.New("truncated data")
				}
				clips[i][k][p], b = b[:n:n], b[n:]
			}
		}
	}
	if short || len(b) > 0 {
		return nil, errors.New("truncated data")
	}
	return clips, nil
}
