package asr

import (
	"cmp"
	"strings"
	"time"

	"maille/node/document"
)

// transcription is a response in the json, verbose_json or diarized_json format.
type transcription struct {
	Text     *string
	Language string
	Segments []struct {
		Start, End     float64 // seconds
		Speaker, Text  string
		NoSpeech       float64 `json:"no_speech_prob"`
		LogProbability float64 `json:"avg_logprob"`
	}
}

// turns returns the speaker turns of an utterance of the given length.
func (t transcription) turns(length time.Duration) (turns []Segment) {
	room, labelled, silent := maxTextSize, false, len(t.Segments) > 0
	var start time.Duration
	for _, s := range t.Segments {
		silent = silent && noSpeech(s.Text, s.NoSpeech, s.LogProbability)
		text, speaker := spokenText(s.Text, max(0, room)), document.Line(s.Speaker, maxLabelSize)
		if text == "" {
			continue
		}
		room -= len(text) + len(" ")
		labelled = labelled || speaker != ""
		start = offset(s.Start, start, length)
		end := offset(cmp.Or(s.End, length.Seconds()), start, length)
		if n := len(turns); n > 0 && turns[n-1].Speaker == speaker {
			turns[n-1].Text += " " + text
			turns[n-1].End = end
		} else if n < maxTurns {
			turns = append(turns, Segment{Start: start, End: end, Speaker: speaker, Text: text})
		}
	}
	if silent {
		return nil
	}
	if labelled || t.Text == nil {
		return turns
	}
	text := *t.Text
	if strings.HasSuffix(text, "\n") { // whisper.cpp ends each segment with a newline, even within a word
		text = strings.ReplaceAll(text, "\n", "")
	}
	if text = spokenText(text, maxTextSize); text == "" {
		return nil
	}
	return []Segment{{End: length, Text: text}}
}

// endsEarly reports whether the timestamps stop well before the audio, which ends with speech.
func (t transcription) endsEarly(length time.Duration) bool {
	const margin = 1200 * time.Millisecond
	if t.Text == nil || t.Segments == nil {
		return false
	}
	if len(t.Segments) == 0 {
		return length > margin
	}
	end := t.Segments[len(t.Segments)-1].End
	return end > 0 && offset(end, 0, length) < length-margin
}

// marks returns the start and the end of each segment that has timestamps.
func (t transcription) marks(length time.Duration) (marks []mark) {
	var last mark
	for _, s := range t.Segments {
		if s.End <= 0 {
			return nil
		}
		start := mark{offset(s.Start, last.at, length), last.letters}
		last = mark{offset(s.End, start.at, length), start.letters + countLetters(spokenText(s.Text, maxTextSize))}
		marks = append(marks, start, last)
	}
	return marks
}
