package nut

import (
	"cmp"
	"encoding/binary"
	"io"
	"math/bits"

	"maille/node/ingress/av"
)

const (
	// clockRate is a multiple of the RTP clock rates of audio and video.
	clockRate = 720_000
	// videoTick is a tick of the RTP clock of video.
	videoTick = clockRate / 90_000
	// ptsShift is the number of bits of an abbreviated timestamp. A Writer never abbreviates.
	ptsShift = 7
)

// SkipHidden is the video filter that drops the hidden frames of a Writer after they are decoded. A timestamp is all that passes
// through a decoder, so theirs is one tick after a multiple of videoTick.
const SkipHidden = "select='not(eq(mod(pts,8),1))'"

// Writer writes one stream.
type Writer struct {
	w       io.Writer
	video   bool
	pending []byte // precedes the data of the next frame
}

// NewWriter returns a writer for frames of s. It writes nothing until the first frame.
func NewWriter(w io.Writer, s *av.Stream) *Writer {
	const version, minorVersion, streams, maxDistance, timeBases, pipeMode = 4, 1, 1, 32767, 1, 2
	main := appendUints(nil, version, minorVersion, streams, maxDistance, timeBases, 1, clockRate)
	// One run defines all 255 frame codes alike: every field is in the frame's header.
	main = appendUints(main, flagCoded, 6, 0, 1, 0, 0, 0, 255)
	main = appendUints(main, 0, pipeMode) // no elided headers

	class, format := uint64(classAudio), []uint64{uint64(cmp.Or(s.SampleRate, 48000)), 1, uint64(cmp.Or(s.Channels, 2))}
	if s.Video { // the size must not be 0, and the decoder corrects it
		class, format = classVideo, []uint64{uint64(cmp.Or(s.Width, 16)), uint64(cmp.Or(s.Height, 16)), 0, 0, 0}
	}
	stream := append(appendUints(nil, 0, class, uint64(len(s.Tag))), s.Tag...)
	stream = append(appendUints(stream, 0, ptsShift, clockRate, 0, 0, uint64(len(s.Config))), s.Config...)

	b := appendPacket([]byte(fileID), mainCode, main)
	b = appendPacket(b, streamCode, appendUints(stream, format...))
	return &Writer{w: w, video: s.Video, pending: appendPacket(b, syncpointCode, appendUints(nil, 0, 0))}
}

// Write writes a frame. A negative timestamp is written as 0.
func (w *Writer) Write(f av.Frame) error {
	const code = 0                                             // its size_lsb is 0
	flags := uint64(flagCodedPTS | flagSizeMSB | flagChecksum) // ffmpeg requires the checksum after a gap in the timestamps
	if f.Key {
		flags |= flagKey
	}
	pts := av.Ticks(max(f.PTS, 0), clockRate)
	if w.video {
		pts -= pts % videoTick
	}
	if f.Hidden {
		pts++
	}
	header := appendUints(append(w.pending, code), flags, uint64(pts)+1<<ptsShift, uint64(len(f.Data)))
	header = binary.BigEndian.AppendUint32(header, checksum(header[len(w.pending):]))
	w.pending = header[:0]
	if _, err := w.w.Write(header); err != nil {
		return err
	}
	_, err := w.w.Write(f.Data)
	return err
}

func appendUints(b []byte, values ...uint64) []byte {
	for _, v := range values {
		for shift := (bits.Len64(v) - 1) / 7 * 7; shift > 0; shift -= 7 {
			b = append(b, byte(v>>shift)|0x80)
		}
		b = append(b, byte(v)&0x7f)
	}
	return b
}

func appendPacket(b []byte, code uint64, body []byte) []byte {
	start := len(b)
	b = appendUints(binary.BigEndian.AppendUint64(b, code), uint64(len(body)+checksumSize))
	if len(body)+checksumSize > longPacketSize {
		b = binary.BigEndian.AppendUint32(b, checksum(b[start:]))
	}
	return binary.BigEndian.AppendUint32(append(b, body...), checksum(body))
}

func checksum(b []byte) uint32 { return av.CRC32(0, b) }
