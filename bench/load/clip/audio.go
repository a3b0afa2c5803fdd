package clip

import (
	"time"

	"maille/bench/load/stamp"
)

const (
	// audioPayloadSize is the payload size for 20 ms of speech at 32 kbit/s, in bytes.
	audioPayloadSize = 80
	// padded is the frame count byte of an Opus packet with one frame and padding (RFC 6716 section 3.2.5).
	padded = 0x41
)

// Sound generates the audio packets of a microphone.
type Sound struct {
	clip  clip
	at    int
	stamp stamp.Stamp
}

// NewSound returns an Opus packet generator. track and region are written to each stamp.
func NewSound(track uint32, region uint8) (*Sound, error) {
	clips, err := load("opus")
	if err != nil {
		return nil, err
	}
	return &Sound{clip: clips[0], stamp: stamp.Stamp{Track: track, Region: region, Parts: 1}}, nil
}

// SetSlot sets the script slot that the next packets are stamped with.
func (s *Sound) SetSlot(slot int64) { s.stamp.Base = uint16(slot) }

// Packet writes 20 ms of speech to buf or, if voice is false, the DTX packet that Opus sends every 400 ms during
// silence. number is the count of speech packets so far.
func (s *Sound) Packet(buf []byte, number uint32, voice bool, now time.Time) []byte {
	frame := s.clip[s.at][0]
	code, body := frame[0]|3, frame[1:]
	fill := max(audioPayloadSize-3-len(body)-stamp.Size, 0)
	if voice {
		s.at = (s.at + 1) % len(s.clip)
	} else {
		body, fill = nil, 0 // the decoder conceals an empty frame
	}
	b := append(buf[:0], code, padded, uint8(fill+stamp.Size))
	b = append(append(b, body...), noise[:fill]...)
	b = b[:len(b)+stamp.Size]
	s.stamp.Sent, s.stamp.Number, s.stamp.Voice = time.Duration(now.UnixNano()), number, voice
	s.stamp.Put(b)
	s.stamp.Packet++
	return b
}
