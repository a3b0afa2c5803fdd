package subtitles

import (
	"maps"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"maille/node/subtitles/segment"
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/codec"
	"maille/relay/fifo"
	"maille/relay/track"
)

// maxQueuedPackets is 5 s of audio. Beyond it, a microphone drops new packets.
const maxQueuedPackets = 250

// microphone is a relay.Sink that queues the packets of one track for its session.
type microphone struct {
	speaker *speaker
	track   *track.Track
	tap     *track.Tap
	red     bool
	dropped prometheus.Counter

	mu      sync.Mutex // guards the fields below
	packets fifo.Queue[*relay.Packet]
	closed  bool

	// These fields are owned by the session's goroutine.
	segmenter *segment.Segmenter
	current   *utterance // nil during a pause
}

// attachMicrophone returns nil unless the track is Opus. It takes all packets, because an utterance starts before its speaker is
// among the loudest.
func attachMicrophone(s *speaker, t *track.Track, sampleRate int, dropped prometheus.Counter) *microphone {
	c := codec.Of(t.Mime())
	if c != codec.Opus && c != codec.RED {
		return nil
	}
	m := &microphone{speaker: s, track: t, red: c == codec.RED, dropped: dropped, segmenter: segment.New(sampleRate)}
	m.tap = t.Attach(m, relay.UpTo(0, audio.Silent))
	return m
}

// Push implements relay.Sink.
func (m *microphone) Push(p *relay.Packet) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.closed:
	case m.packets.Len() >= maxQueuedPackets:
		m.dropped.Inc()
	default:
		p.Retain()
		m.packets.Push(p)
	}
}

// Clock implements relay.Sink.
func (m *microphone) Clock(relay.Clock) {}

// Close implements relay.Sink.
func (m *microphone) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
}

// detach accepts no further packet. Those that the room has already heard are still transcribed.
func (m *microphone) detach() {
	m.Close()
	m.tap.Detach()
}

func (m *microphone) backlog() (packets int, closed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.packets.Len(), m.closed
}

func (m *microphone) pop() *relay.Packet {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.packets.Pop()
}

// read returns the speech in the queued packets, and whether the microphone has ended. now and clock are the same instant,
// the latter from relay.Now.
func (m *microphone) read(now time.Time, clock int64) (chunks []segment.Chunk, ended bool) {
	packets, ended := m.backlog()
	for range packets {
		p := m.pop()
		payload, ok := p.Payload, true
		if m.red && p.PayloadType == codec.REDPayloadType {
			_, payload, ok = codec.Primary(p.Payload)
		}
		if ok {
			packet := segment.Packet{Seq: p.Seq, Timestamp: p.Timestamp, Level: p.Level, HasLevel: p.HasLevel, Payload: payload}
			chunks = append(chunks, m.segmenter.Push(packet, now.Add(time.Duration(p.Arrived-clock)))...)
		}
		p.Release()
	}
	if ended {
		chunks = append(chunks, m.segmenter.Flush()...)
	} else if m.segmenter.Active() {
		chunks = append(chunks, m.segmenter.Tick(now)...)
	}
	return chunks, ended
}

// debts holds the Segmenter.PaidUntil of each identity's last ended microphone. Unmuting creates a new microphone, which
// would otherwise reset the limit on how much audio a participant can have decoded and transcribed.
type debts map[string]time.Time

// read is like microphone.read.
func (d debts) read(m *microphone, now time.Time, clock int64) (chunks []segment.Chunk, ended bool) {
	m.segmenter.Inherit(d[m.speaker.identity])
	if chunks, ended = m.read(now, clock); ended {
		d[m.speaker.identity] = m.segmenter.PaidUntil()
		maps.DeleteFunc(d, func(_ string, paidUntil time.Time) bool { return paidUntil.Before(now) })
	}
	return chunks, ended
}
