// Package segment finds the utterances in an Opus track. Speech models invent text when they are given silence or
// noise, and cost as much for it as for speech, so only utterances are worth sending to them.
//
// A packet passes through these stages:
//
//  1. reorder.go: reorderBuffer.pop restores the order, and finds losses and DTX gaps. backlog.go dates it.
//  2. gate.go: gate.loud decides, without decoding, whether it may contain speech.
//  3. decode.go: decoder.decode conceals losses, and produces 20 ms frames.
//  4. detect.go: detector.classify rules out steady noise and clicks.
//  5. cut.go: cutter.add groups the frames into utterances.
//
// The package does no I/O and does not read the clock.
package segment

import "time"

const (
	// MaxDuration limits an utterance. A server that does not stream returns no text before the utterance has ended.
	MaxDuration = 15 * time.Second
	// TickInterval is how often an active Segmenter needs Tick.
	TickInterval = 40 * time.Millisecond

	frameDuration = 20 * time.Millisecond
	// A track may deliver audio maxSpeed times faster than real time, plus a burst of burstLimit after a network stall.
	// The excess is ignored, so that one publisher cannot occupy the CPU or the speech server.
	maxSpeed   = 1.1
	burstLimit = 10 * time.Second
)

// Packet is an RTP packet that carries Opus (RFC 7587), without RED.
type Packet struct {
	Seq       uint16
	Timestamp uint32
	// Level is the RFC 6464 audio level in -dBov. It is valid only if HasLevel is true.
	Level    uint8
	HasLevel bool
	Payload  []byte
}

// Chunk is the next part of an utterance.
type Chunk struct {
	// Start is the time of the utterance's first sample. It is the same in all its chunks.
	Start time.Time
	// PCM is mono audio that the caller may keep. It can be empty in the last chunk.
	PCM         []int16
	First, Last bool
}

// Segmenter processes one track. It is not safe for concurrent use.
type Segmenter struct {
	order    reorderBuffer
	backlog  backlog
	gate     gate
	decoder  decoder
	detector detector
	cutter   cutter

	lastArrival time.Time
	paidUntil   time.Time // when the audio so far would have arrived at maxSpeed
}

// New returns a Segmenter that produces audio at 8,000, 16,000, 24,000 or 48,000 Hz.
func New(sampleRate int) *Segmenter {
	return &Segmenter{decoder: decoder{rate: sampleRate}, detector: newDetector(sampleRate)}
}

// Push adds a packet that arrived at now. It copies the payload. A malformed packet counts as lost.
func (s *Segmenter) Push(p Packet, now time.Time) []Chunk {
	s.order.push(p, now)
	s.release(now, reorderTimeout)
	return s.cutter.take()
}

// Tick ends an utterance whose pause contains no packets, as with DTX, and stops waiting for lost packets.
func (s *Segmenter) Tick(now time.Time) []Chunk {
	s.release(now, reorderTimeout)
	if len(s.order.waiting) == 0 {
		s.cutter.idle(now.Sub(s.lastArrival) - frameDuration)
	}
	return s.cutter.take()
}

// Active reports whether the Segmenter needs Tick.
func (s *Segmenter) Active() bool { return s.cutter.state != silent || len(s.order.waiting) > 0 }

// Flush ends the current utterance and forgets all buffered audio. The next packet may belong to another RTP stream.
func (s *Segmenter) Flush() []Chunk {
	s.release(time.Time{}, 0)
	s.cutter.end()
	chunks := s.cutter.take()
	*s = Segmenter{decoder: decoder{rate: s.decoder.rate}, detector: newDetector(s.decoder.rate), paidUntil: s.paidUntil}
	return chunks
}

// PaidUntil returns when the audio so far would have arrived at the highest speed that a track may have.
func (s *Segmenter) PaidUntil() time.Time { return s.paidUntil }

// Inherit takes over the PaidUntil of a Segmenter that this one replaces, so that a publisher gets no further burst.
func (s *Segmenter) Inherit(paidUntil time.Time) {
	if paidUntil.After(s.paidUntil) {
		s.paidUntil = paidUntil
	}
}

// release processes the packets that are in order, or have waited for timeout.
func (s *Segmenter) release(now time.Time, timeout time.Duration) {
	for {
		p, ok := s.order.pop(now, timeout)
		if !ok {
			return
		}
		p.date = s.backlog.date(p)
		if s.admit(p) {
			s.process(p)
		}
	}
}

// admit enforces maxSpeed.
func (s *Segmenter) admit(p packet) bool {
	ahead := max(0, s.paidUntil.Sub(p.arrival))
	if ahead > burstLimit {
		return false
	}
	s.paidUntil = p.arrival.Add(ahead + time.Duration(float64(p.span())/maxSpeed))
	return true
}

func (s *Segmenter) process(p packet) {
	if p.arrival.After(s.lastArrival) {
		s.lastArrival = p.arrival
	}
	if !s.gate.loud(p) && s.cutter.state == silent {
		s.gate.hold(p)
		return
	}
	held, skipped := s.gate.take()
	if skipped {
		s.decoder.reset()
	}
	for _, p := range append(held, p) {
		s.decoder.decode(p, func(frame []int16) {
			kind, faded := s.detector.classify(frame)
			s.cutter.add(frame, kind, faded, p.date)
			if s.cutter.state == silent {
				s.detector.syllable = 0
			}
		})
	}
}
