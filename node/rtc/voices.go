package rtc

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/audio"
	"maille/relay/track"
)

// Voices passes a room's microphones to the clients with SharedAudio. A microphone has one sink for each shard, however
// many clients listen.
type Voices struct {
	silence *track.Track // the source of a stream that has not carried a voice yet

	mu        sync.Mutex // guards the maps and voice.taps, and writes to an audience
	voices    map[relay.TrackID]*voice
	audiences map[track.Queue]*shardAudience
}

type voice struct {
	track *track.Track
	owner string
	taps  []*track.Tap
}

// shardAudience is the listeners on one shard. The slice is copy-on-write.
type shardAudience struct{ atomic.Pointer[[]*SharedAudio] }

func NewVoices() *Voices {
	return &Voices{
		silence: track.New("", relay.Audio, webrtc.MimeTypeOpus),
		voices:  make(map[relay.TrackID]*voice), audiences: make(map[track.Queue]*shardAudience),
	}
}

// Set adds or replaces a mono Opus or RED track, or removes it if t is nil. The client named owner does not hear it.
func (vs *Voices) Set(sid relay.TrackID, t *track.Track, owner string) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if old := vs.voices[sid]; old != nil {
		if old.track == t {
			return
		}
		for _, tap := range old.taps {
			tap.Detach()
		}
		delete(vs.voices, sid)
	}
	if t == nil {
		return
	}
	v := &voice{track: t, owner: owner}
	vs.voices[sid] = v
	for q, a := range vs.audiences {
		v.attach(q, a)
	}
}

// Has reports whether a track is set.
func (vs *Voices) Has(sid relay.TrackID) bool {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	return vs.voices[sid] != nil
}

func (v *voice) attach(q track.Queue, a *shardAudience) {
	v.taps = append(v.taps, v.track.AttachVia(q, voiceSink{v, a}, relay.UpTo(0, audio.Loud)))
}

// follow keeps a client in its shard's audience for as long as one of its streams can send.
func (vs *Voices) follow(l *SharedAudio) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	switch listens := l.listens(); {
	case listens && l.audience == nil:
		l.audience = vs.audienceOf(l.peer.media.Queue())
		l.audience.Store(new(append(slices.Clip(*l.audience.Load()), l)))
	case !listens && l.audience != nil:
		l.audience.Store(new(slices.DeleteFunc(slices.Clone(*l.audience.Load()), func(other *SharedAudio) bool { return other == l })))
		l.audience = nil
	}
}

func (vs *Voices) audienceOf(q track.Queue) *shardAudience {
	a := vs.audiences[q]
	if a == nil {
		a = new(shardAudience)
		a.Store(new([]*SharedAudio))
		vs.audiences[q] = a
		for _, v := range vs.voices {
			v.attach(q, a)
		}
	}
	return a
}

type voiceSink struct {
	voice    *voice
	audience *shardAudience
}

func (s voiceSink) Push(p *relay.Packet) {
	gate, _ := s.voice.track.Classifier().(*audio.Gate)
	for _, l := range *s.audience.Load() {
		l.peer.do(func() { l.push(s.voice, gate, p) })
	}
}

func (voiceSink) Clock(relay.Clock) {}
func (voiceSink) Close()            {}
