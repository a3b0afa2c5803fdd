package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"maille/bench/speech/score"
	"maille/node/subtitles/asr"
	"maille/node/transcripts/transcript"
)

// The files in a meeting's output directory.
const (
	audioFile       = "audio.wav"
	planFile        = "plan.json"
	observationFile = "observation.json"
	transcriptFile  = "transcript.json"
)

// recordingPause separates recordings. It is longer than the pause that ends an utterance.
const recordingPause = speechRate * 12 / 10

var audioExtensions = []string{".wav", ".flac", ".mp3"}

// recording is a file, and its place in a meeting's audio.
type recording struct {
	Name  string
	Text  string       `json:",omitempty"` // a person's transcript
	Turns []score.Turn `json:",omitempty"` // who speaks when, from the file's start
	score.Span
	pcm []int16
}

// plan describes a meeting in which one microphone plays recordings.
type plan struct {
	Language       string
	Detect         bool // the meeting's language is not set
	RoomMicrophone bool
	Recordings     []recording
}

// observation is what the participants noted. Its times are in Unix milliseconds.
type observation struct {
	Started float64 // when the audio started
	Words   []shownWord
	// Lags says by how much the microphone had fallen behind the clock, which Chromium's does on a busy machine.
	Lags []struct{ At, Lag float64 }
}

type shownWord struct {
	Word string
	At   float64
}

// meeting is a plan and, once it has been played and loaded, its results.
type meeting struct {
	dir string
	plan
	observation
	document *transcript.Document
}

// loadRecording also reads the .txt file of the same name, if there is one.
func loadRecording(file string) (r recording, err error) {
	stem := strings.TrimSuffix(file, filepath.Ext(file))
	text, err := os.ReadFile(stem + ".txt")
	if err != nil && !os.IsNotExist(err) {
		return r, err
	}
	r.Name, r.Text = filepath.Base(stem), strings.TrimSpace(string(text))
	r.pcm, err = render(speechRate, "-i", file)
	return r, err
}

// loadRecordings returns the audio files in dir whose names are selected.
func loadRecordings(dir string, selected func(name string) bool) (recordings []recording, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("read the directory of recordings: %w", err)
	}
	for _, entry := range entries {
		extension := filepath.Ext(entry.Name())
		if !slices.Contains(audioExtensions, extension) || !selected(strings.TrimSuffix(entry.Name(), extension)) {
			continue
		}
		r, err := loadRecording(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		recordings = append(recordings, r)
	}
	if len(recordings) == 0 {
		return nil, fmt.Errorf("%s has no selected recording that ends in one of %v", dir, audioExtensions)
	}
	return recordings, nil
}

// prepare places the recordings one after another, and writes the audio and the plan in place of an earlier run.
func (m *meeting) prepare() error {
	pcm := silence(leadIn)
	for i := range m.Recordings {
		r := &m.Recordings[i]
		r.Start = duration(pcm).Seconds()
		r.End = r.Start + duration(r.pcm).Seconds()
		pcm = append(append(pcm, r.pcm...), make([]int16, recordingPause)...)
	}
	if err := errors.Join(os.RemoveAll(m.dir), os.MkdirAll(m.dir, 0o755)); err != nil {
		return err
	}
	pcm = append(pcm, silence(leadOut)...)
	return errors.Join(os.WriteFile(m.path(audioFile), asr.WAV(pcm), 0o644), writeJSON(m.path(planFile), m.plan))
}

func (m *meeting) path(file string) string { return filepath.Join(m.dir, file) }

func (m *meeting) name() string { return filepath.Base(m.dir) }

// length returns the seconds until the end of the last recording.
func (p plan) length() float64 { return p.Recordings[len(p.Recordings)-1].End }

// metadata returns that of the dispatch.
func (p plan) metadata() string {
	options := map[string]any{"transcript": true}
	if !p.Detect {
		options["language"] = p.Language
	}
	text, _ := json.Marshal(options)
	return string(text)
}

// locate names a time of the meeting's audio by its place in a recording.
func (p plan) locate(at float64) string {
	current := p.Recordings[0]
	for _, r := range p.Recordings {
		if r.Start <= at {
			current = r
		}
	}
	return fmt.Sprintf("%s at %.1f s", current.Name, at-current.Start)
}

// position converts a time in Unix milliseconds to the seconds of audio that had been played by then.
func (o observation) position(at float64) float64 {
	var lag float64
	for _, l := range o.Lags {
		if l.At <= at {
			lag = l.Lag
		}
	}
	return (at - o.Started - lag) / 1000
}

// span returns a segment's place in the meeting's audio.
func (m *meeting) span(s transcript.Segment) score.Span {
	origin := float64(m.document.Started.UnixMilli())
	return score.Span{Start: m.position(origin + 1000*float64(s.Start)), End: m.position(origin + 1000*float64(s.End))}
}

func (m *meeting) subtitles() string {
	var words []string
	for _, w := range m.Words {
		words = append(words, w.Word)
	}
	return strings.Join(words, " ")
}

func (m *meeting) transcript() string {
	var texts []string
	for _, s := range m.document.Segments {
		texts = append(texts, s.Text)
	}
	return strings.Join(texts, " ")
}

// loadMeeting reads the output of a meeting that was played.
func loadMeeting(dir string) (*meeting, error) {
	m := &meeting{dir: dir}
	err := errors.Join(readJSON(m.path(planFile), &m.plan), readJSON(m.path(observationFile), &m.observation),
		readJSON(m.path(transcriptFile), &m.document))
	if err != nil {
		return nil, fmt.Errorf("%s holds no complete run: %w", dir, err)
	}
	return m, nil
}

// writeTexts writes the subtitles and the transcript in a form for reading.
func (m *meeting) writeTexts() error {
	const linePause = 200 // ms
	var subtitles, stored strings.Builder
	for i, w := range m.Words {
		if i == 0 || w.At-m.Words[i-1].At > linePause {
			fmt.Fprintf(&subtitles, "\n%6.1f ", m.position(w.At))
		}
		subtitles.WriteString(" " + w.Word)
	}
	for _, s := range m.document.Segments {
		span := m.span(s)
		if s.Missing {
			s.Text = "[gap]"
		}
		fmt.Fprintf(&stored, "%6.1f %6.1f  %-28s %2s  %s\n", span.Start, span.End, m.locate((span.Start+span.End)/2),
			s.Speaker, s.Text)
	}
	lines := strings.TrimPrefix(subtitles.String(), "\n") + "\n"
	return errors.Join(os.WriteFile(m.path("subtitles.txt"), []byte(lines), 0o644),
		os.WriteFile(m.path("transcript.txt"), []byte(stored.String()), 0o644))
}

func writeJSON(file string, value any) error {
	data, err := json.MarshalIndent(value, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, data, 0o644)
}

func readJSON(file string, value any) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, value)
}
