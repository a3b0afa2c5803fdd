package phone

import (
	"encoding/binary"
	"math"
	"strings"
	"sync"

	"maille/node/sound"
)

// How long a key is heard, and how long it is silent after it, in frames of 20 ms. Phone systems need 40 ms of each.
const (
	keyFrames  = 8
	keyPause   = 5
	waitFrames = 25 // of a w: half a second, as on LiveKit's server
)

// maxSentKeys bounds the keys on their way.
const maxSentKeys = 128

// sentKeys are the keys that others press for the phone.
type sentKeys struct {
	mu    sync.Mutex // guards all below
	queue string
	frame int    // the next one of the first key
	begun uint32 // timestamp of the first key
}

// add takes keys, and w for a pause. Any goroutine may call it.
func (s *sentKeys) add(more string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range more {
		if (k == 'w' || strings.ContainsRune(keys, k)) && len(s.queue) < maxSentKeys {
			s.queue += string(k)
		}
	}
}

// next returns the key that the phone hears now, and since how many frames; false if it hears none.
func (s *sentKeys) next() (key byte, frame int, ok bool) {
	if s.queue == "" {
		return 0, 0, false
	}
	key, frame = s.queue[0], s.frame
	length := keyFrames + keyPause
	if key == 'w' {
		length = waitFrames
	}
	if s.frame++; s.frame == length {
		s.queue, s.frame = s.queue[1:], 0
	}
	return key, frame, key != 'w' && frame < keyFrames
}

// dial sends 20 ms of a key, and reports whether no sound is to be sent in that time. Phones that do not take events
// (RFC 4733) hear the key's tones, which it writes to f.
func (l *line) dial(s *sentKeys, f *sound.Frame) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	key, frame, ok := s.next()
	if !ok {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.terms.events
	if e.pt == 0 {
		tones(key, frame, f)
		return false
	}
	now := l.header.Timestamp
	l.header.Timestamp += l.terms.codec.FrameTicks()
	if l.terms.held {
		return true
	}
	if frame == 0 {
		s.begun = now
	}
	const volume = 10 // in -dBm0
	payload := [4]byte{byte(strings.IndexByte(keys, key)), volume}
	binary.BigEndian.PutUint16(payload[2:], uint16((frame+1)*e.rate/50))
	times := 1
	if frame == keyFrames-1 { // the end is sent three times, as it can be lost
		payload[1] |= 0x80
		times = 3
	}
	for range times {
		h := l.header
		h.PayloadType, h.Timestamp, h.Marker = e.pt, s.begun, frame == 0
		n, err := h.MarshalTo(l.packet[:])
		if err != nil {
			return true
		}
		l.transmit(append(l.packet[:n], payload[:]...))
	}
	return true
}

// The frequencies of a key's row and column on the phone, in Hz (ITU-T Q.23).
var (
	rows    = [4]float64{697, 770, 852, 941}
	columns = [3]float64{1209, 1336, 1477}
)

func tones(key byte, frame int, f *sound.Frame) {
	i := strings.IndexByte("123456789*0#", key)
	for k := range f {
		at := 2 * math.Pi * float64(frame*sound.FrameSize+k) / sound.Rate
		f[k] = float32(0.2*math.Sin(rows[i/3]*at) + 0.2*math.Sin(columns[i%3]*at))
	}
}

// ringback fills f with 20 ms of what the room hears while the phone rings: 425 Hz for one second of five
// (ETSI TR 101 041).
func ringback(frame int, f *sound.Frame) (heard bool) {
	if frame%250 >= 50 {
		return false
	}
	for k := range f {
		f[k] = 0.1 * float32(math.Sin(2*math.Pi*425*float64(frame*sound.FrameSize+k)/sound.Rate))
	}
	return true
}
