package audio

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/thesyncim/gopus"
	"github.com/thesyncim/gopus/container/ogg"
)

// maxClip is the maximum length of a clip in samples: 3 minutes, which takes 17 MB of memory.
const maxClip = 180 * Rate

var errClip = errors.New("not a 16-bit PCM WAV file or an Ogg Opus file; convert it with: ffmpeg -i FILE -ac 1 -c:a pcm_s16le NEW.wav")

// Clip is a recorded audio clip.
type Clip []int16

// ReadClip decodes the contents of a WAV or Ogg Opus file.
func ReadClip(file []byte) (Clip, error) {
	if bytes.HasPrefix(file, []byte("OggS")) {
		return readOpus(file)
	}
	return readWAV(file)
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
		return nil, fmt.Errorf("the audio is longer than %v; use a shorter file", Clip(make([]int16, maxClip)).Duration())
	}
	for _, v := range pcm {
		c = append(c, int16(to16(v)))
	}
	return c, nil
}

func readOpus(file []byte) (c Clip, err error) {
	r, err := ogg.NewReader(bytes.NewReader(file))
	if err != nil {
		return nil, errClip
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

// readWAV reads 16-bit PCM at 8 to 48 kHz and downmixes it to mono.
func readWAV(file []byte) (Clip, error) {
	if len(file) < 12 || string(file[:4]) != "RIFF" || string(file[8:12]) != "WAVE" {
		return nil, errClip
	}
	channels, rate := 0, 0
	for rest := file[12:]; len(rest) >= 8; {
		name, size := string(rest[:4]), int(binary.LittleEndian.Uint32(rest[4:]))
		rest = rest[8:]
		body := rest[:min(size, len(rest))]
		switch {
		case name == "fmt " && len(body) >= 16:
			channels, rate = int(binary.LittleEndian.Uint16(body[2:])), int(binary.LittleEndian.Uint32(body[4:]))
			format, bits := binary.LittleEndian.Uint16(body), binary.LittleEndian.Uint16(body[14:])
			if format != 1 && format != 0xfffe || bits != 16 || channels < 1 || channels > 8 || rate < 8000 || rate > Rate {
				return nil, errClip
			}
		case name == "data" && rate > 0:
			if len(body)/2/channels > maxClip/Rate*rate {
				return Clip{}.add(make([]float32, maxClip+1))
			}
			mono := make([]float32, len(body)/2/channels)
			for i := range mono {
				for j := range channels {
					mono[i] += float32(int16(binary.LittleEndian.Uint16(body[2*(i*channels+j):]))) / 32768 / float32(channels)
				}
			}
			return Clip{}.add(resample(mono, rate))
		}
		rest = rest[min(size+size%2, len(rest)):]
	}
	return nil, errClip
}
