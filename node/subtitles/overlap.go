package subtitles

import (
	"slices"
	"sync"
	"time"

	"maille/node/subtitles/asr"
	"maille/node/subtitles/crosstalk"
)

// maxOverlaps limits the simultaneous utterances that one may be a copy of. Later ones are ignored.
const maxOverlaps = 32

// speech is the audio of an utterance. It does not refer to the utterance, or all overlaps would stay in memory.
type speech struct {
	start time.Time
	audio asr.Audio
}

func (s *speech) clip() crosstalk.Clip {
	return crosstalk.Clip{Start: s.start, PCM: s.audio.Samples()}
}

// overlaps holds what other microphones picked up during an utterance.
type overlaps struct {
	mu     sync.Mutex // guards voices
	voices []*speech
}

func (o *overlaps) add(s *speech) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.voices) < maxOverlaps {
		o.voices = append(o.voices, s)
	}
}

func (o *overlaps) clips() (clips []crosstalk.Clip) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range o.voices {
		clips = append(clips, s.clip())
	}
	return clips
}

// noteOverlaps links a new utterance with those in progress.
func (n *session) noteOverlaps(u *utterance) {
	for _, other := range n.speaking {
		u.overlaps.add(other.speech)
		other.overlaps.add(u.speech)
	}
	n.speaking = append(n.speaking, u)
}

func (n *session) endOverlaps(u *utterance) {
	n.speaking = slices.DeleteFunc(n.speaking, func(other *utterance) bool { return other == u })
}

// ownSpeech returns the audio so far without the voices of neighbours, or nil if it contains nothing else.
func (u *utterance) ownSpeech() []int16 {
	return crosstalk.Remove(u.clip(), u.overlaps.clips(), u.session.recognizer.client.SampleRate())
}
