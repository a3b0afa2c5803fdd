// Package transcript arranges utterances into a document, encodes it as JSON and WebVTT, and lays it out. It does no
// I/O.
//
// A WebVTT cue has at most two lines of 42 characters, and lasts at most 7 s. Splitting a passage divides its time in
// proportion to the text.
package transcript

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	transcribepb "maille/proto/transcribe"
)

// Document is a transcript. Its JSON form is a stable interface.
type Document struct {
	ID       string `json:"id"`
	Room     string `json:"room"`
	Language string `json:"language,omitempty"`
	// Started is the instant from which times count: the start of the recording with the egress ID Recording, if any.
	Started   time.Time `json:"started"`
	Recording string    `json:"recording,omitempty"`
	// Ended is when the transcription stopped, which can be long after the last word. v1.3.0 does not store it.
	Ended time.Time `json:"ended,omitzero"`
	// Truncated means that the end is missing, because the transcript reached its size limit.
	Truncated bool `json:"truncated,omitempty"`
	// Revision counts how often a node has added its part after the files were first written.
	Revision int `json:"revision,omitempty"`
	// Approved means that a host has read the transcript.
	Approved bool      `json:"approved,omitempty"`
	Segments []Segment `json:"segments"`
	// NoSpeech lists the utterances without words, so that a later merge does not take them for gaps.
	NoSpeech []string `json:"no_speech,omitempty"`
}

// Segment is one speaker's turn, or a gap.
type Segment struct {
	// ID identifies the utterance, which has several segments if its speakers share a microphone, or a part is a gap.
	ID       string  `json:"id"`
	Start    Seconds `json:"start"`
	End      Seconds `json:"end"`
	Identity string  `json:"identity"`
	Name     string  `json:"name"`
	Speaker  string  `json:"speaker,omitempty"` // numbers the people who share a microphone
	Voice    string  `json:"voice,omitempty"`   // see transcribepb.Turn
	Language string  `json:"language,omitempty"`
	Text     string  `json:"text"`
	Missing  bool    `json:"missing,omitempty"`
	Revision int     `json:"revision,omitempty"` // the Document.Revision that added it
}

// Seconds is a time since Document.Started. It is negative before the start of a recording.
type Seconds float64

func (s Seconds) milliseconds() int64 { return int64(math.Round(float64(s) * 1000)) }

// Recording is a file with which a transcript can be aligned.
type Recording struct {
	ID       string
	Start    time.Time
	Duration time.Duration // 0 while it is running
	Partial  bool          // it holds one participant, not the room
}

// New returns the transcript of the given utterances. Those without a result become gaps.
func New(h *transcribepb.Header, utterances []*transcribepb.Utterance, recordings []Recording) *Document {
	d := &Document{ID: h.Id, Room: h.Room, Segments: []Segment{}}
	origin := h.StartedMs
	if r, ok := bestRecording(recordings, utterances); ok {
		origin, d.Recording = r.Start.UnixMilli(), r.ID
	}
	d.Started = time.UnixMilli(origin).UTC()
	since := func(ms int64) Seconds { return Seconds(ms-origin) / 1000 }
	for _, u := range utterances {
		s := Segment{ID: u.Id, Start: since(u.StartMs), End: since(u.EndMs), Identity: u.Identity, Name: cmp.Or(u.Name, u.Identity), Language: u.Language}
		s.Missing = u.State != transcribepb.Utterance_TRANSCRIBED && len(u.Turns) == 0
		if s.Missing {
			d.Segments = append(d.Segments, s)
		} else if len(u.Turns) == 0 {
			d.NoSpeech = append(d.NoSpeech, u.Id)
		}
		for _, t := range u.Turns {
			s.Start, s.End, s.Speaker, s.Voice, s.Text = since(t.StartMs), since(t.EndMs), t.Speaker, t.Voice, t.Text
			s.Missing = t.Missing
			if t.Missing {
				s.Text = ""
			}
			d.Segments = append(d.Segments, s)
		}
	}
	slices.SortStableFunc(d.Segments, func(a, b Segment) int { return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.ID, b.ID)) })
	slices.Sort(d.NoSpeech)
	numberVoices(d.Segments)
	d.Language = cmp.Or(h.Language, mainLanguage(d.Segments))
	return d
}

// numberVoices sets Speaker for the participants whose microphone is known to have had several voices.
func numberVoices(segments []Segment) {
	shared, lastInSet := make(map[string]bool), make(map[string]string)
	for _, s := range segments {
		set, _, _ := strings.Cut(s.Voice, "/")
		if last := lastInSet[set]; last != "" && last != s.Voice {
			shared[s.Identity] = true
		}
		lastInSet[set] = s.Voice
	}
	numbers, counts := make(map[string]int), make(map[string]int)
	for i, s := range segments {
		if s.Voice == "" || !shared[s.Identity] {
			continue
		}
		if numbers[s.Voice] == 0 {
			counts[s.Identity]++
			numbers[s.Voice] = counts[s.Identity]
		}
		segments[i].Speaker = strconv.Itoa(numbers[s.Voice])
	}
}

// bestRecording returns the recording that covers the most utterances, preferring those of the whole room.
func bestRecording(recordings []Recording, utterances []*transcribepb.Utterance) (best Recording, ok bool) {
	highest := 0
	for _, r := range recordings {
		score := 0
		for _, u := range utterances {
			if u.EndMs > r.Start.UnixMilli() && (r.Duration == 0 || u.StartMs < r.Start.Add(r.Duration).UnixMilli()) {
				score++
			}
		}
		if score > 0 && !r.Partial {
			score += len(utterances)
		}
		if score > highest {
			best, highest = r, score
		}
	}
	return best, highest > 0
}

// mainLanguage weighs languages by their text, because detection is unreliable on short utterances.
func mainLanguage(segments []Segment) (main string) {
	size := make(map[string]int)
	for _, s := range segments {
		if s.Language != "" {
			if size[s.Language] += len(s.Text); size[s.Language] > size[main] {
				main = s.Language
			}
		}
	}
	return main
}

// Duration returns the time from Started to the end of the last segment.
func (d *Document) Duration() time.Duration {
	var end Seconds
	for _, s := range d.Segments {
		end = max(end, s.End)
	}
	return time.Duration(end.milliseconds()) * time.Millisecond
}

// JSON encodes the document for Parse.
func (d *Document) JSON() []byte {
	b, _ := json.MarshalIndent(d, "", " ") // all numbers are finite
	return append(b, '\n')
}

// Parse decodes the result of JSON.
func Parse(data []byte) (*Document, error) {
	d := new(Document)
	if err := json.Unmarshal(data, d); err != nil {
		return nil, fmt.Errorf("the stored transcript is damaged: %w", err)
	}
	return d, nil
}

// Utterances returns utterances from which New builds the same document.
func (d *Document) Utterances() []*transcribepb.Utterance {
	return slices.Collect(maps.Values(d.utterancesByID()))
}

func (d *Document) utterancesByID() map[string]*transcribepb.Utterance {
	out := make(map[string]*transcribepb.Utterance)
	for _, id := range d.NoSpeech {
		out[id] = &transcribepb.Utterance{Id: id, State: transcribepb.Utterance_TRANSCRIBED}
	}
	for _, s := range d.Segments {
		start, end := d.Started.UnixMilli()+s.Start.milliseconds(), d.Started.UnixMilli()+s.End.milliseconds()
		u := out[s.ID]
		if u == nil {
			u = &transcribepb.Utterance{Id: s.ID, State: transcribepb.Utterance_ENDED, Identity: s.Identity, Name: s.Name, Language: s.Language, StartMs: start}
			out[s.ID] = u
		}
		u.EndMs = end
		if !s.Missing {
			u.State = transcribepb.Utterance_TRANSCRIBED
		}
		u.Turns = append(u.Turns, &transcribepb.Turn{
			StartMs: start, EndMs: end, Speaker: s.Speaker, Voice: s.Voice, Text: s.Text, Missing: s.Missing,
		})
	}
	for _, u := range out {
		if u.State != transcribepb.Utterance_TRANSCRIBED {
			u.Turns = nil
		}
	}
	return out
}

// Merge returns the document's utterances, with those of the given ones that add something.
func (d *Document) Merge(utterances []*transcribepb.Utterance) []*transcribepb.Utterance {
	known := d.utterancesByID()
	for _, u := range utterances {
		if adds(u, known[u.Id]) {
			known[u.Id] = u
		}
	}
	return slices.Collect(maps.Values(known))
}

// adds reports whether u is news to a document that has old, which may be nil.
func adds(u, old *transcribepb.Utterance) bool {
	hasText := slices.ContainsFunc(u.Turns, func(t *transcribepb.Turn) bool { return !t.Missing })
	isNoise := u.State == transcribepb.Utterance_TRANSCRIBED && len(u.Turns) == 0
	return old == nil || old.State != transcribepb.Utterance_TRANSCRIBED && (hasText || isNoise)
}

// Contains reports whether the utterances would add nothing to the document.
func (d *Document) Contains(utterances []*transcribepb.Utterance) bool {
	known := d.utterancesByID()
	return d.Truncated || !slices.ContainsFunc(utterances, func(u *transcribepb.Utterance) bool {
		return adds(u, known[u.Id])
	})
}
