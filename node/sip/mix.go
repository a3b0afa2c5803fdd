package sip

import (
	"sync"
	"sync/atomic"
	"time"

	"maille/node/room/media"
	"maille/node/sip/dsp"
	"maille/relay"
	relayaudio "maille/relay/audio"
	"maille/relay/codec"
	"maille/relay/fifo"
	"maille/relay/track"
)

const (
	// maxSourcePackets limits the packets queued per source. The call drains the queue every 20 ms.
	maxSourcePackets = 50
	// decoderIdleTimeout is how long a source may be silent before its decoder is released, in nanoseconds.
	decoderIdleTimeout = int64(10 * time.Second)
)

// mix produces the audio that a caller hears by mixing the loudest of the tracks that it receives.
type mix struct {
	fail func(error) // ends the call

	mu      sync.Mutex // guards closed and serializes setTracks
	closed  bool
	sources atomic.Pointer[map[*track.Track]*source] // replaced by the room's event loop
	mixer   dsp.Mixer                                // owned by the call's goroutine
}

// source is one audio track in the mix. It implements relay.Sink and queues packets for the call.
type source struct {
	fail func(error)
	tap  *track.Tap
	red  bool
	id   string

	mu       sync.Mutex // guards packets, filter, lastSeq and detached
	packets  fifo.Queue[queuedPacket]
	filter   *relayaudio.Filter
	lastSeq  uint16 // of the last packet that passed the filter
	detached bool

	player *dsp.Player // nil while the source is silent
	last   int64       // when the last packet was received
}

// queuedPacket is a packet and the number of packets before it that were withheld from this caller.
type queuedPacket struct {
	*relay.Packet
	omitted uint16
}

// setTracks replaces the set of tracks in the mix.
func (m *mix) setTracks(tracks []media.Recordable) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return
	}
	before := m.current()
	now := make(map[*track.Track]*source, len(tracks))
	for _, t := range tracks {
		v := before[t.Track]
		if v == nil {
			v = &source{fail: m.fail, red: codec.Of(t.Track.Mime()) == codec.RED, id: t.Info.Sid}
			gate, _ := t.Track.Classifier().(*relayaudio.Gate)
			v.filter = relayaudio.NewFilter(t.Loudest, gate)
			v.tap = t.Track.Attach(v, relay.NoLayers)
		}
		v.tap.Want(relay.UpTo(0, t.Layer))
		now[t.Track] = v
	}
	for t, v := range before {
		if now[t] == nil {
			v.detach()
		}
	}
	m.sources.Store(&now)
}

func (m *mix) current() map[*track.Track]*source {
	if v := m.sources.Load(); v != nil {
		return *v
	}
	return nil
}

func (v *source) detach() {
	v.tap.Detach()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.detached = true
	v.filter.Leave()
	for v.packets.Len() > 0 {
		v.packets.Pop().Release()
	}
}

var _ track.FallibleSink = (*source)(nil)

// Fail implements track.FallibleSink.
func (v *source) Fail(err error) { v.fail(err) }

// Push implements relay.Sink.
func (v *source) Push(p *relay.Packet) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.detached || v.packets.Len() >= maxSourcePackets {
		return
	}
	pass, resumed := v.filter.Pass(p)
	if !pass {
		return
	}
	q := queuedPacket{p, p.Omitted}
	if resumed {
		q.omitted = p.Seq - v.lastSeq - 1
	}
	v.lastSeq = p.Seq
	p.Retain()
	v.packets.Push(q)
}

// Clock and Close implement relay.Sink.
func (v *source) Clock(relay.Clock) {}
func (v *source) Close()            {}

func (v *source) pop() queuedPacket {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.packets.Len() == 0 {
		return queuedPacket{}
	}
	return v.packets.Pop()
}

// play fills f with the next 20 ms of audio. It returns false if the source is silent.
func (v *source) play(now int64, f *dsp.Frame) bool {
	for p := v.pop(); p.Packet != nil; p = v.pop() {
		payload, ok := p.Payload, true
		if v.red && p.PayloadType == codec.REDPayloadType {
			_, payload, ok = codec.Primary(p.Payload)
		}
		if v.player == nil {
			v.player, _ = dsp.NewPlayer(dsp.Opus)
		}
		if ok && v.player != nil {
			v.player.Push(dsp.Packet{Seq: p.Seq, Timestamp: p.Timestamp, Payload: payload, Arrived: p.Arrived, Omitted: p.omitted})
			v.last = now
		}
		p.Release()
	}
	if v.player == nil || now-v.last > decoderIdleTimeout {
		v.player = nil
		return false
	}
	return v.player.Play(now, f)
}

// render fills f with the next 20 ms of the room's audio. It returns false if the room is silent.
func (m *mix) render(now int64, f *dsp.Frame) bool {
	for _, v := range m.current() {
		if v.play(now, f) {
			m.mixer.Add(v.id, f)
		}
	}
	return m.mixer.Mix(f)
}

// close detaches all tracks and ignores later calls to setTracks.
func (m *mix) close() {
	m.setTracks(nil)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
}
