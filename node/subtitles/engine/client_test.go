package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/node/subtitles/asr"
)

// said returns words of half a second each.
func said(text string, start, score float64) (words []word) {
	for i, w := range strings.Fields(text) {
		words = append(words, word{span: span{start + float64(i)/2, start + float64(i+1)/2}, Word: w, Score: score})
	}
	return words
}

func heard(start, end, probability float64) []speech {
	return []speech{{span{start, end}, probability}}
}

// scripted returns an engine that gives these answers in turn, and then empty ones.
func scripted(answers ...answer) *Engine {
	return &Engine{ask: func(context.Context, question, []int16) (a answer, _ error) {
		if len(answers) > 0 {
			a, answers = answers[0], answers[1:]
		}
		return a, nil
	}}
}

func audio(seconds int) *asr.Audio { return asr.Whole(make([]int16, seconds*sampleRate)) }

func describe(r asr.Result) string {
	var parts []string
	for _, s := range r.Segments {
		text := s.Text
		if s.Print != nil {
			text += string(s.Print.Embedding)
		}
		if s.Missing {
			text = "GAP"
		}
		parts = append(parts, fmt.Sprintf("%v-%v %s", s.Start.Seconds(), s.End.Seconds(), text))
	}
	return strings.Join(parts, "|")
}

func TestAnswersBecomeSegments(t *testing.T) {
	stopsEarly := answer{Words: said("Le budget est voté.", 0, 0), Speech: heard(0, 6, 1)}
	for _, tt := range []struct {
		name    string
		preview bool
		answers []answer
		want    string
	}{
		{"a noise", false, []answer{{Words: said("Merci.", 0, -0.5), Speech: heard(0, 0.4, 0.6)}}, ""},
		{"a sneeze", false, []answer{{Words: said("Yeah.", 0, -0.5), Speech: heard(0, 0.6, 0.9)}}, ""},
		{"an answer", false, []answer{{Words: said("Yeah.", 0, -0.5), Speech: heard(0, 0.6, 1)}}, "0-6 Yeah."},
		{"a faint word", false, []answer{{Words: said("Six", 0, -0.1), Speech: heard(0, 0.1, 0.5)}}, "0-6 Six"},
		{"an unclear word", false, []answer{{Words: said("Deux", 0, -2), Speech: heard(0, 0.4, 0.9)}}, "0-6 Deux"},
		{"faint speech", false, []answer{{Words: said("Je crois", 0, -0.7), Speech: heard(0, 3, 0.6)}}, "0-6 Je crois"},
		{
			"skipped speech is transcribed again", false,
			[]answer{stopsEarly, {Words: said("voté. Passons au vote.", 0, -0.2), Speech: heard(0, 4, 1)}},
			"0-6 Le budget est voté. Passons au vote.",
		},
		{
			"a guess is a gap", false,
			[]answer{stopsEarly, {Words: said("Oui.", 0, -1.5), Speech: heard(0, 4, 1)}},
			"0-2 Le budget est voté.|2-6 GAP",
		},
		{
			"a gap between words", false,
			[]answer{{Words: slices.Concat(said("Bon.", 0, 0), said("Voilà.", 5, 0)), Speech: heard(0, 5.5, 1)}},
			"0-0.5 Bon.|0.5-5 GAP|5-6 Voilà.",
		},
		{"only punctuation", false, []answer{{Words: said("...", 0, 0), Speech: heard(1, 4, 1)}}, "1-4 GAP"},
		{
			"a preview waits with its end", true,
			[]answer{{Words: said("Nous allons voter le budget.", 3.5, 0), Speech: heard(3.5, 6, 1)}},
			"0-6 Nous allons voter",
		},
	} {
		r, err := scripted(tt.answers...).Transcribe(t.Context(), asr.Request{Audio: audio(6), Preview: tt.preview})
		if got := describe(r); got != tt.want || (r.Progress != nil) != (got != "") || err != nil {
			t.Errorf("%s: got %q, progress %v, %v; want %q", tt.name, got, r.Progress, err, tt.want)
		}
	}
}

func TestTooMuchAudioIsRefused(t *testing.T) {
	if _, err := scripted().Transcribe(t.Context(), asr.Request{Audio: audio(21)}); !errors.Is(err, asr.ErrRejected) {
		t.Errorf("got %v", err)
	}
	requests := []asr.Request{{Audio: audio(11)}, {Audio: audio(10)}}
	_, err := scripted(answer{Speech: heard(0, 11, 1)}).TranscribePassage(t.Context(), requests)
	if !errors.Is(err, asr.ErrRejected) {
		t.Errorf("a passage: got %v", err)
	}
}

// Whatever the model omits, its words stay in order, and each longer stretch of speech has a word or a gap.
func TestDetectedSpeechBecomesTextOrAGap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const slots = 30 // of half a second
		a, skippedRun := answer{Speech: heard(0, slots/2, 1)}, 0
		var texts []string
		var lost []time.Duration
		for i := range slots {
			start := float64(i) / 2
			if rapid.IntRange(0, 3).Draw(t, "turn") == 0 || i == slots-1 {
				from := 0.0
				if len(a.Turns) > 0 {
					from = a.Turns[len(a.Turns)-1].End
				}
				a.Turns = append(a.Turns, turn{span: span{from, start + 0.5}})
			}
			skippedRun++
			if rapid.Bool().Draw(t, "recognised") {
				texts, skippedRun = append(texts, fmt.Sprint("w", i)), 0
				a.Words = append(a.Words, said(texts[len(texts)-1], start, 0)...)
			} else if skippedRun >= 4 {
				lost = append(lost, duration(start))
			}
		}
		a.Verbatim = a.Words
		r, _ := scripted(a).Transcribe(t.Context(), asr.Request{Audio: audio(slots / 2)})
		if rapid.Bool().Draw(t, "second pass") {
			request := asr.Request{Audio: audio(slots / 2), VoicePrints: true}
			results, _ := scripted(a, a).TranscribePassage(t.Context(), []asr.Request{request})
			r = results[0]
		}
		if r.Text() != strings.Join(texts, " ") {
			t.Fatalf("got %q for %q", r.Text(), texts)
		}
		for _, at := range lost {
			covers := func(s asr.Segment) bool { return s.Missing && s.Start <= at && at < s.End }
			if !slices.ContainsFunc(r.Segments, covers) {
				t.Fatalf("no gap at %v: %s", at, describe(r))
			}
		}
		for i, s := range r.Segments {
			if s.End < s.Start || i > 0 && s.Start < r.Segments[i-1].End {
				t.Fatalf("out of order: %s", describe(r))
			}
		}
	})
}
