package rtc

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"maille/relay"
	"maille/relay/audio"
)

const (
	// SharedStreams is the number of voices that a default ranking forwards at a time.
	SharedStreams = audio.Default + audio.Overlap
	// reuseDelay is how long a stream must be idle before it takes another voice, so that their timestamps do not overlap.
	reuseDelay = int64(60 * time.Millisecond)
	// A voice moves to its own subscription between two words, because the two jitter buffers differ in latency. If there
	// is no pause, it moves after handoverTimeout.
	handoverTimeout = int64(2 * time.Second)
	// pauseLevel is the loudest audio level of such a pause, in -dBov.
	pauseLevel = 50
)

// SharedAudio switches a room's loudest voices onto a few fixed audio streams of one client, so that a new speaker needs
// no negotiation. Browsers synchronise video only with the audio of the same MediaStream, so a voice can also have its own
// subscription, which then takes over.
type SharedAudio struct {
	peer     *Peer
	voices   *Voices
	ranking  *audio.Ranking
	audience *shardAudience // guarded by Voices.mu

	mu       sync.Mutex // guards the fields below; taken after Subscriber.mu and Voices.mu
	streams  []sharedStream
	own      map[relay.TrackID]ownSubscription
	excluded map[relay.TrackID]bool
}

type sharedStream struct {
	sub      *Subscriber
	voice    *voice // nil if the stream is free
	sentAt   int64
	ranked   bool // the last packet had an audio level
	withheld bool // packets of the voice were withheld since sentAt
}

type ownSubscription struct {
	sub   *Subscriber
	since int64
}

// SharedSid returns the track ID of one of the streams.
func SharedSid(i int) relay.TrackID { return relay.TrackID(fmt.Sprint("TR_shared_", i)) }

// ShareAudio must be called before the first subscription. ranking is the Down.Loudest of the others.
func (p *Peer) ShareAudio(voices *Voices, ranking *audio.Ranking) *SharedAudio {
	p.shared = &SharedAudio{
		peer: p, voices: voices, ranking: ranking,
		own: make(map[relay.TrackID]ownSubscription), excluded: make(map[relay.TrackID]bool),
	}
	return p.shared
}

// Start subscribes to the streams.
func (a *SharedAudio) Start() error {
	for i := range SharedStreams {
		sid := SharedSid(i)
		if _, err := a.peer.Subscribe(Down{Sid: sid, Stream: string(sid), Kind: relay.Audio, Mime: MimeRED, shared: true}, a.voices.silence); err != nil {
			return err
		}
	}
	return nil
}

// Stop unsubscribes from the streams.
func (a *SharedAudio) Stop() {
	for i := range SharedStreams {
		a.peer.Unsubscribe(SharedSid(i))
	}
}

// Exclude keeps a track off the streams, or allows it again.
func (a *SharedAudio) Exclude(sid relay.TrackID, excluded bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if delete(a.excluded, sid); excluded {
		a.excluded[sid] = true
	}
}

// started and ended are called for each of the peer's subscriptions, with its mu held. a may be nil.
func (a *SharedAudio) started(s *Subscriber, now int64) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if s.down.shared {
		a.streams = append(a.streams, sharedStream{sub: s, sentAt: never})
	} else if s.down.Kind == relay.Audio {
		a.own[s.down.Sid] = ownSubscription{s, now}
	}
}

func (a *SharedAudio) ended(s *Subscriber) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.streams = slices.DeleteFunc(a.streams, func(stream sharedStream) bool { return stream.sub == s })
	if a.own[s.down.Sid].sub == s {
		delete(a.own, s.down.Sid)
	}
}

func (a *SharedAudio) listens() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.streams) > 0
}

// carries reports whether p still goes out on a shared stream, rather than on the track's own subscription.
func (a *SharedAudio) carries(sid relay.TrackID, p *relay.Packet) bool {
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.handedOver(sid, p)
}

// handedOver gives the same answer to both sinks of a packet, in either order. The caller holds mu.
func (a *SharedAudio) handedOver(sid relay.TrackID, p *relay.Packet) bool {
	own, ok := a.own[sid]
	if !ok {
		return false
	}
	if s := a.streamOf(sid); s != nil {
		speaks := p.Arrived-s.sentAt < reuseDelay && p.HasLevel && p.Level < pauseLevel
		if speaks && p.Arrived-own.since < handoverTimeout {
			return false
		}
		s.voice = nil
	}
	return true
}

func (a *SharedAudio) streamOf(sid relay.TrackID) *sharedStream {
	for i := range a.streams {
		if s := &a.streams[i]; s.voice != nil && s.voice.track.ID() == sid {
			return s
		}
	}
	return nil
}

// vacant returns the stream that has been idle for longest. Tracks without audio levels bypass the ranking and could fill
// all streams, so they yield to a ranked voice.
func (a *SharedAudio) vacant(p *relay.Packet) (best *sharedStream) {
	for i := range a.streams {
		s := &a.streams[i]
		if (p.Arrived-s.sentAt >= reuseDelay || p.HasLevel && !s.ranked) && (best == nil || s.sentAt < best.sentAt) {
			best = s
		}
	}
	return best
}

// route returns the stream for p, or nil. switched is true if p does not follow the stream's previous packet.
func (a *SharedAudio) route(v *voice, gate *audio.Gate, p *relay.Packet) (_ *Subscriber, switched bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	sid := v.track.ID()
	if v.owner == a.peer.options.Name || a.handedOver(sid, p) {
		return nil, false
	}
	s := a.streamOf(sid)
	if a.excluded[sid] || !a.ranking.Selects(gate, p) {
		if s != nil {
			s.withheld = true
		}
		return nil, false
	}
	if s == nil {
		if s = a.vacant(p); s == nil {
			return nil, false
		}
	}
	switched = s.voice != v || s.withheld
	*s = sharedStream{sub: s.sub, voice: v, sentAt: p.Arrived, ranked: p.HasLevel}
	return s.sub, switched
}

func (a *SharedAudio) push(v *voice, gate *audio.Gate, p *relay.Packet) {
	s, switched := a.route(v, gate, p)
	if s == nil {
		return
	}
	if switched {
		locked(&s.mu, func() {
			s.track = v.track
			s.out.recode(v.track.Mime(), p.Arrived)
			s.state().pending = pendingList{}
		})
	}
	s.Push(p)
}
