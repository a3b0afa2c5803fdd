// Package clip writes RTP payloads with real encoded video and audio, which decoders can play.
//
// Packets carry a stamp (package stamp) that no decoder reads: VP8 ends where its last partition is complete, VP9 at the
// sizes in the superframe index, H264 puts it into a filler NAL unit, and Opus into its padding.
//
// VP9 is a recording of Chromium with a noisy camera (svc.go). The VP8 and H264 clips are small: a box moves through the
// frame, and noise fills the packets to the sizes that a browser's camera makes.
//
// The last frame of a clip looks like an earlier one, so it can loop like a camera that never sends a keyframe without being
// asked.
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

// Sizes are the widths and heights of a camera's simulcast encodings. Keyframes of larger VP8 pictures do not fit into one
// packet.
var Sizes = [...][2]int{{320, 180}, {640, 360}, {960, 540}}

// clip is a list of frames, each in one or more parts that begin packets of their own.
type clip [][][]byte

// parsed keeps the clips that were used, by codec.
var parsed sync.Map

// load returns the clips of a codec, one for each encoding.
func load(codec string) ([]clip, error) {
	if c, ok := parsed.Load(codec); ok {
		return c.([]clip), nil
	}
	b, err := data.ReadFile("data/" + codec + ".bin")
	if err != nil {
		return nil, fmt.Errorf("no clip for codec %q; there are vp8, vp9, h264 and opus", codec)
	}
	c, err := unpack(b)
	if err != nil {
		return nil, fmt.Errorf("clip for %s: %w", codec, err)
	}
	parsed.Store(codec, c)
	return c, nil
}

// pack writes clips as numbers of two bytes and data: how many clips, frames in each, parts of each frame, and
// bytes of each part.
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
					return nil, errors.New("it is truncated")
				}
				clips[i][k][p], b = b[:n:n], b[n:]
			}
		}
	}
	if short || len(b) > 0 {
		return nil, errors.New("it is truncated")
	}
	return clips, nil
}
