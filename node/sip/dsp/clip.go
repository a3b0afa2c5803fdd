package dsp

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/thesyncim/gopus"
	"github.com/thesyncim/gopus/container/ogg"
)

// maxClip is the maximum length of a clip in samples: 3 minutes, which takes 17 MB of memory.
const maxClip = 180 * Rate

var errTooLong = fmt.Errorf("the audio is longer than %v; use a shorter file", maxClip/Rate*time.Second)

// unsupported returns the error for a file that is in another format than ReadClip can decode.
func unsupported(format string, a ...any) error {
	return fmt.Errorf("%s; convert it with: ffmpeg -i FILE -ac 1 -ar 48000 NEW.wav", fmt.Sprintf(format, a...))
}

// Clip is a recorded audio clip.
type Clip []int16

// ReadClip decodes the contents of a WAV or Ogg Opus file.
func ReadClip(file []byte) (Clip, error) {
	switch {
	case bytes.HasPrefix(file, []byte("OggS")):
		return readOpus(file)
	case len(file) >= 12 && string(file[:4]) == "RIFF" && string(file[8:12]) == "WAVE":
		return readWAV(file[12:])
	}
	return nil, unsupported("not a WAV or Ogg Opus file")
}

// Duration returns the length of the clip.
func (c Clip) Duration() time.Duration { return time.Duration(nanoseconds(int64(len(c)))) }

// Frame fills f with the i-th 20 ms frame of the clip. Past the end of the clip, it fills f with silence and returns
// false.
func (c Clip) Frame(i int, f *Frame) bool {
	*f = Frame{}
	if i < 0 || i > len(c)/FrameSize || i*FrameSize == len(c) {
		return false
	}
	for j, v := range c[i*FrameSize : min((i+1)*FrameSize, len(c))] {
		f[j] = float32(v) / 32768
	}
	return true
}

func (c Clip) add(pcm []float32) (Clip, error) {
	if len(c)+len(pcm) > maxClip {
		return nil, errTooLong
	}
	for _, v := range pcm {
		c = append(c, int16(to16(v)))
	}
	return c, nil
}

func readOpus(file []byte) (c Clip, err error) {
	r, err := ogg.NewReader(bytes.NewReader(file))
	if err != nil {
		return nil, unsupported("the Ogg file does not contain Opus audio")
	}
	d, err := gopus.NewDecoder(gopus.DefaultDecoderConfig(Rate, 1))
	if err != nil {
		return nil, err
	}
	skip := int(r.PreSkip())
	var out [maxPacket]float32
	for {
		packet, _, err := r.ReadPacket()
		if errors.Is(err, io.EOF) {
			return c, nil
		}
		if err != nil {
			return nil, fmt.Errorf("corrupt Ogg file: %w", err)
		}
		n, err := d.Decode(packet, out[:])
		if err != nil {
			return nil, fmt.Errorf("corrupt Ogg file: %w", err)
		}
		from := min(skip, n)
		skip -= from
		if c, err = c.add(out[from:n]); err != nil {
			return nil, err
		}
	}
}
