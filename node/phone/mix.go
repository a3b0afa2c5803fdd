package phone

import (
	"sync"
	"sync/atomic"
	"time"

	"maille/node/room/media"
	"maille/node/sound"
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/codec"
	"maille/relay/fifo"
	"maille/relay/track"
)

const (
	// maxVoicePackets is how many packets of a voice wait for the call, which takes them every 20 ms.
	maxVoicePackets = 50
	// forgetAfter is after how long a silent voice gives its decoder back, in nanoseconds.
	forgetAfter = int64(10 * time.Second)
)

// mix is what a caller hears of a room: the loudest, mixed.
type mix struct {
	mu     sync.Mutex // guards closed, and follow
	closed bool
	voices atomic.Pointer[map[*track.Track]*voice] // replaced by the room's loop
	mixer  sound.Mixer                             // of the call
}

// voice is one track. It is a relay.Sink, whose packets the call takes.
type voice struct {
	tap *track.Tap
	red bool
	id  string

	mu      sync.Mutex // guards the next two
	packets fifo.Queue[*relay.Packet]
	left    bool

	player *sound.Player // nil while nothing is heard
	last   int64         // when it was heard
}

// follow listens to exactly these tracks.
func (m *mix) follow(tracks []media.Recordable) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return
	}
	before := m.now()
	now := make(map[*track.Track]*voice, len(tracks))
	for _, t := range tracks {
		v := before[t.Track]
		if v == nil {
			v = &voice{red: codec.Of(t.Track.Mime()) == codec.RED, id: t.Info.Sid}
			v.tap = t.Track.Attach(v, relay.Layer(0, audio.Loud))
		}
		now[t.Track] = v
	}
	for t, v := range before {
		if now[t] == nil {
			v.leave()
		}
	}
	m.voices.Store(&now)
}

func (m *mix) now() map[*track.Track]*voice {
	if v := m.voices.Load(); v != nil {
		return *v
	}
	return nil
}

func (v *voice) leave() {
	v.tap.Detach()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.left = true
	for v.packets.Len() > 0 {
		v.packets.Pop().Release()
	}
}

// Push implements relay.Sink.
func (v *voice) Push(p *relay.Packet) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.left && v.packets.Len() < maxVoicePackets {
		p.Retain()
		v.packets.Push(p)
	}
}

// Clock and Close implement relay.Sink.
func (v *voice) Clock(relay.Clock) {}
func (v *voice) Close()            {}

func (v *voice) take() *relay.Packet {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.packets.Len() == 0 {
		return nil
	}
	return v.packets.Pop()
}

// redType is the payload type of packets with redundancy, in a track of codec.RED. It is the same on every node.
const redType = 63

// play fills f with the next 20 ms; false if the voice is silent.
func (v *voice) play(now int64, f *sound.Frame) bool {
	for p := v.take(); p != nil; p = v.take() {
		payload, ok := p.Payload, true
		if v.red && p.PayloadType == redType {
			_, payload, ok = codec.Primary(p.Payload)
		}
		if v.player == nil {
			v.player, _ = sound.NewPlayer(sound.Opus)
		}
		if ok && v.player != nil {
			v.player.Push(sound.Packet{Seq: p.Seq, Timestamp: p.Timestamp, Payload: payload, Arrived: p.Arrived, Omitted: p.Omitted})
			v.last = now
		}
		p.Release()
	}
	if v.player == nil || now-v.last > forgetAfter {
		v.player = nil
		return false
	}
	return v.player.Play(now, f)
}

// hear fills f with the next 20 ms of the room; false if it is silent.
func (m *mix) hear(now int64, f *sound.Frame) bool {
	for _, v := range m.now() {
		if v.play(now, f) {
			m.mixer.Add(v.id, f)
		}
	}
	return m.mixer.Mix(f)
}

// close listens to nothing, whatever the room says later.
func (m *mix) close() {
	m.follow(nil)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
}
