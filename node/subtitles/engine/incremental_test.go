package engine

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/node/subtitles/asr"
)

// Like the real model, this one mistakes a word that the window cuts, invents an ending, and runs ahead of the audio.
func TestWindowsShowEachWordOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var truth []word
		var end float64
		for i := range rapid.IntRange(10, 40).Draw(t, "words") {
			length := rapid.Float64Range(0.2, 0.45).Draw(t, "length")
			truth, end = append(truth, word{span: span{end, end + length}, Word: fmt.Sprint("w", i)}), end+length
		}
		var now, processed float64
		e := &Engine{ask: func(_ context.Context, _ question, pcm []int16) (answer, error) {
			length, lead := spanOf(pcm).End, rapid.Float64Range(0, 0.8).Draw(t, "lead")
			a, from := answer{Speech: heard(0, length, 1), Language: "fr"}, now-length
			processed += length
			for _, w := range truth {
				if w.End <= from || w.Start >= now {
					continue
				}
				if w.Start < from-0.01 || w.End > now {
					w.Word = "wrong"
				}
				w.span = span{max(0, w.Start-from-lead), max(0, w.End-from-lead)}
				a.Words = append(a.Words, w)
			}
			return a, nil
		}}
		var r asr.Result
		for now < end {
			now = min(end, now+rapid.Float64Range(2, 3).Draw(t, "interval"))
			before, pcm := r.Text(), make([]int16, int(now*sampleRate))
			request := asr.Request{Audio: asr.Whole(pcm), Preview: now < end, Progress: r.Progress}
			r, _ = e.Transcribe(t.Context(), request)
			if !strings.HasPrefix(r.Text(), before) {
				t.Fatalf("%q was followed by %q", before, r.Text())
			}
		}
		if r.Text() != textOf(truth) || r.Language != "fr" || processed > 2.2*end {
			t.Fatalf("got %q in %q, from %.1f s of windows for %.1f s", r.Text(), r.Language, processed, end)
		}
	})
}

func TestSecondPassHearsTheWholeUtteranceInTheBackground(t *testing.T) {
	var asked []question
	var samples int
	e := &Engine{ask: func(_ context.Context, q question, pcm []int16) (answer, error) {
		asked, samples = append(asked, q), len(pcm)
		return answer{Words: said("Oui.", 0, 0), Speech: heard(0, 1, 1)}, nil
	}}
	first := draft{words: []word{{Tokens: []int{7, 8}}}, settled: 1, from: 4}
	r, _ := e.TranscribePassage(t.Context(), []asr.Request{{Audio: audio(6), Progress: first, VoicePrints: true}})
	speakers, text := asked[0], asked[1]
	if r[0].Progress != nil || samples != 6*sampleRate || !speakers.Voices || !text.background ||
		len(text.Earlier) != 2 {
		t.Errorf("asked %+v with %d samples, and got %+v", asked, samples, r)
	}
}
