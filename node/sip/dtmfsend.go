package sip

import (
	"encoding/binary"
	"math"
	"strings"
	"sync"

	"maille/node/sip/dsp"
)

// Duration of a DTMF digit and of the gap after it, in 20 ms frames. Phone systems need at least 40 ms for each.
const (
	digitFrames = 8
	gapFrames   = 5
	waitFrames  = 25 // pause for a "w": 500 ms, as on LiveKit's server
)

// maxQueuedDigits limits the DTMF digits waiting to be sent.
const maxQueuedDigits = 128

// dtmfSender queues the DTMF digits that other participants send to the phone.
type dtmfSender struct {
	mu        sync.Mutex // guards the fields below
	queue     string
	frame     int    // next frame of the current digit
	timestamp uint32 // RTP timestamp of the current digit
}

// add queues digits, where "w" stands for a pause. It ignores case and skips other characters, and is safe to call from
// any goroutine.
func (s *dtmfSender) add(more string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range strings.ToLower(more) {
		if (k == 'w' || strings.ContainsRune(dtmfDigits, k)) && len(s.queue) < maxQueuedDigits {
			s.queue += string(k)
		}
	}
}

func (s *dtmfSender) idle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queue == ""
}

// next advances by one frame. It returns the current digit and the frame's index within it. ok is false if no digit is
// playing.
func (s *dtmfSender) next() (digit byte, frame int, ok bool) {
	if s.queue == "" {
		return 0, 0, false
	}
	digit, frame = s.queue[0], s.frame
	length := digitFrames + gapFrames
	if digit == 'w' {
		length = waitFrames
	}
	if s.frame++; s.frame == length {
		s.queue, s.frame = s.queue[1:], 0
	}
	return digit, frame, digit != 'w' && frame < digitFrames
}

// sendDTMF sends 20 ms of the current digit and reports whether that replaces the audio frame. If the phone does not
// support telephone events (RFC 4733), it writes in-band tones to f instead.
func (l *rtpSession) sendDTMF(s *dtmfSender, f *dsp.Frame) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	digit, frame, ok := s.next()
	if !ok {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.echo = echoFrames
	e := l.params.dtmf
	if !e.dtmf {
		dsp.DTMFTone(digit, frame, f)
		return false
	}
	now := l.header.Timestamp
	l.header.Timestamp += l.params.audio.codec.FrameTicks()
	if l.params.held {
		return true
	}
	if frame == 0 {
		s.timestamp = now
	}
	const volume = 10 // in -dBm0
	payload := [4]byte{byte(strings.IndexByte(dtmfDigits, digit)), volume}
	binary.BigEndian.PutUint16(payload[2:], uint16((frame+1)*e.rate/50))
	times := 1
	if frame == digitFrames-1 { // the final packet is sent three times in case of packet loss
		payload[1] |= 0x80
		times = 3
	}
	for range times {
		h := l.header
		h.PayloadType, h.Timestamp, h.Marker = e.pt, s.timestamp, frame == 0
		n, err := h.MarshalTo(l.packet[:])
		if err != nil {
			return true
		}
		l.transmit(append(l.packet[:n], payload[:]...))
	}
	return true
}

// ringback fills f with 20 ms of ringback tone: 425 Hz, 1 s on and 4 s off (ETSI TR 101 041).
func ringback(frame int, f *dsp.Frame) (heard bool) {
	if frame%250 >= 50 {
		return false
	}
	for k := range f {
		f[k] = 0.1 * float32(math.Sin(2*math.Pi*425*float64(frame*dsp.FrameSize+k)/dsp.Rate))
	}
	return true
}
