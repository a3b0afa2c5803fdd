package subtitles

import (
	"cmp"
	"strconv"
	"sync"
	"time"

	"maille/node/document"
	"maille/node/room/sid"
	"maille/node/subtitles/asr"
	"maille/node/util/languages"
	"maille/proto/livekit"
)

const (
	// maxNameSize limits a speaker's name, which the transcript repeats for each utterance, in bytes.
	maxNameSize = 256
	// A language that is detected in less than detectionDuration of audio, or detectionSize bytes of text, is often wrong.
	detectionDuration = 4 * time.Second
	detectionSize     = 25
	// detectionInterval is how long a detected language is assumed. Detection more than doubles the cost of a request.
	detectionInterval = time.Minute
	// noisyResults is the number of consecutive utterances without words after which a microphone gives way to the others.
	noisyResults = 2
)

// speaker is what a session knows about a participant. It outlasts a mute and a reconnect.
type speaker struct {
	identity string
	setID    string         // distinguishes its voices from those that another session has numbered
	voices   chan *voiceSet // capacity 1; empty while a request uses the set

	mu                     sync.Mutex // guards the fields below
	name                   string
	chosen, page, detected string // languages
	detectedAt             time.Time
	emptyResults           int
	shared                 bool // see livekit.RoomMicrophoneAttribute
}

func newSpeaker(identity string, sampleRate int) *speaker {
	s := &speaker{identity: identity, setID: sid.New("VO_"), voices: make(chan *voiceSet, 1)}
	s.voices <- &voiceSet{Rate: sampleRate}
	return s
}

func (s *speaker) update(info *livekit.ParticipantInfo) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.name = document.Line(info.Name, maxNameSize)
	s.shared = info.Attributes[livekit.RoomMicrophoneAttribute] == "true"
	s.chosen = languages.Known(info.Attributes[livekit.SpokenLanguageAttribute])
	s.page = languages.Known(info.Attributes[livekit.PageLanguageAttribute])
}

func (s *speaker) describe() (name string, noisy, shared bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.name, s.emptyResults >= noisyResults, s.shared
}

// fixedLanguage returns the language that a person has chosen, or "".
func (s *speaker) fixedLanguage(ofRoom string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.chosen, ofRoom)
}

// language returns the language of a request, or "" to have it detected.
func (s *speaker) language(ofRoom string, audio time.Duration, now time.Time) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if audio >= detectionDuration && now.Sub(s.detectedAt) >= detectionInterval {
		return cmp.Or(s.chosen, ofRoom)
	}
	return cmp.Or(s.chosen, ofRoom, s.detected, s.page)
}

// learn takes the result of a whole utterance, whose language the server may have detected.
func (s *speaker) learn(r asr.Result, detected bool, audio time.Duration, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.emptyResults++; len(r.Segments) > 0 {
		s.emptyResults = 0
	}
	if detected && r.Language != "" && audio >= detectionDuration && len(r.Text()) >= detectionSize {
		s.detected, s.detectedAt = r.Language, now
	}
}

// identify returns the Turn.voice for the server's labels; see voiceSet.Identify.
func (s *speaker) identify(pcm []int16, turns []asr.Segment, diarize func([]int16) ([]asr.Segment, error)) (map[string]string, error) {
	set := <-s.voices
	defer func() { s.voices <- set }()
	numbers, err := set.Identify(pcm, turns, diarize)
	ids := make(map[string]string)
	for label, n := range numbers {
		ids[label] = s.setID + "/" + strconv.Itoa(n)
	}
	return ids, err
}
