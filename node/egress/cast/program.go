package cast

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"maille/node/egress/file"
)

// unit is a video frame or an audio packet. Its data is immutable.
type unit struct {
	at    time.Duration // offset in the recording
	video bool
	key   bool     // decoding can start here
	nalus [][]byte // H.264 NAL units of a video frame
	aac   []byte
	// These fields carry a single track to WebSocket outputs.
	opus  []byte
	muted *bool
}

// program interleaves video and audio, which arrive at different rates, in time order. It does no I/O.
type program struct {
	audio, video           bool // which kinds of media it contains
	audioUntil, videoUntil time.Duration
	waiting                []unit // sorted by time
}

// add adds audio or video units. The caller guarantees that no more units of that kind will arrive with a time before
// until.
func (p *program) add(until time.Duration, units ...unit) {
	if len(units) > 0 && units[0].video {
		p.videoUntil = until
	} else if len(units) > 0 {
		p.audioUntil = until
	}
	p.waiting = append(p.waiting, units...)
	slices.SortStableFunc(p.waiting, func(a, b unit) int { return int(a.at - b.at) })
}

// ready removes and returns the units that are safe to send, because no earlier unit can still arrive.
func (p *program) ready() []unit {
	until := max(p.audioUntil, p.videoUntil)
	if p.audio {
		until = min(until, p.audioUntil)
	}
	if p.video {
		until = min(until, p.videoUntil)
	}
	n := 0
	for n < len(p.waiting) && p.waiting[n].at < until {
		n++
	}
	return p.take(n)
}

func (p *program) take(n int) []unit {
	out := slices.Clone(p.waiting[:n])
	p.waiting = slices.Delete(p.waiting, 0, n)
	return out
}

var errClip = errors.New("cast: video clip is not valid H.264")

// readClip reads the video frames of a Matroska file that starts at offset from. The frames are evenly spaced.
func readClip(r io.Reader, from, length time.Duration) ([]unit, error) {
	p, err := file.ReadChunk(r)
	if err != nil {
		return nil, err
	}
	if len(p.Tracks) != 1 || len(p.Samples) == 0 {
		return nil, errClip
	}
	sets, err := parameterSets(p.Tracks[0].Private)
	if err != nil {
		return nil, err
	}
	out := make([]unit, len(p.Samples))
	for i, s := range p.Samples {
		var nalus h264.AVCC
		if err := nalus.Unmarshal(s.Data); err != nil {
			return nil, err
		}
		if s.Key {
			nalus = append(slices.Clone(sets), nalus...)
		}
		out[i] = unit{at: from + length*time.Duration(i)/time.Duration(len(out)), video: true, key: s.Key, nalus: nalus}
	}
	return out, nil
}

// parameterSets returns the parameter sets in an AVCDecoderConfigurationRecord (ISO 14496-15 section 5.3.3.1).
func parameterSets(b []byte) (out [][]byte, err error) {
	const head = 5
	if len(b) < head+1 {
		return nil, errClip
	}
	b = b[head:]
	for _, mask := range []byte{0x1f, 0xff} { // SPS count, then PPS count
		if len(b) == 0 {
			return nil, errClip
		}
		count := int(b[0] & mask)
		b = b[1:]
		for range count {
			if len(b) < 2 || len(b)-2 < int(binary.BigEndian.Uint16(b)) {
				return nil, errClip
			}
			n := 2 + int(binary.BigEndian.Uint16(b))
			out, b = append(out, b[2:n]), b[n:]
		}
	}
	return out, nil
}

const (
	// sampleRate is that of Opus, and the default of AAC, in Hz. aacFrameSamples is the number of samples in an AAC packet.
	sampleRate, aacFrameSamples = 48000, 1024
	adtsHeaderSize              = 7
)

// readADTS calls emit for each AAC packet in an ADTS stream (ISO 13818-7 section 6.2) that starts at offset from.
func readADTS(r io.Reader, from time.Duration, e Encoding, emit func(unit)) error {
	in, head := bufio.NewReader(r), make([]byte, adtsHeaderSize)
	for n := int64(0); ; n++ {
		if _, err := io.ReadFull(in, head); err != nil {
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		length := int(head[3]&3)<<11 | int(head[4])<<3 | int(head[5]>>5)
		if head[0] != 0xff || head[1]&0xf0 != 0xf0 || length <= adtsHeaderSize {
			return errors.New("cast: audio is not AAC")
		}
		data := make([]byte, length-adtsHeaderSize)
		if _, err := io.ReadFull(in, data); err != nil {
			return err
		}
		emit(unit{at: from + e.aacTime(n), aac: data, key: true})
	}
}
