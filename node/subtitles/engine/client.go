package engine

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"maille/node/subtitles/asr"
	"maille/node/util/languages"
)

// Languages returns the ISO 639 codes that every installation transcribes. The model card lists them.
func Languages() []string {
	return strings.Fields("bg cs da de el en es et fi fr hr hu it lt lv mt nl pl pt ro ru sk sl sv uk")
}

// OutdatedNotice says what an installation of format 1 lacks.
const OutdatedNotice = "the installed speech engine is from an earlier release: it can write French speech " +
	"in English, reports no language, and does not separate speakers"

const (
	// MaxAudio is the input limit of the models. It exceeds segment.MaxDuration.
	MaxAudio   = 20 * time.Second
	maxSamples = int(MaxAudio / time.Second * sampleRate)
	// retryMargin is the audio on both sides of skipped speech that is transcribed again with it, in seconds.
	retryMargin = 0.2
)

var errTooLong = fmt.Errorf("%w: the speech engine takes at most %v of audio", asr.ErrRejected, MaxAudio)

// Engine is the asr.Client of an installation.
type Engine struct {
	ask      func(context.Context, question, []int16) (answer, error)
	release  func()
	outdated bool
}

// Start runs the engine that is installed in dir, until Close.
func Start(dir string, log *slog.Logger) *Engine {
	s := acquire(dir, log)
	_, err := os.Stat(filepath.Join(s.dir, modelDir, "segmentation.onnx"))
	return &Engine{
		ask: s.ask, release: sync.OnceFunc(s.release),
		outdated: err != nil,
	}
}

// Outdated reports whether OutdatedNotice applies.
func (e *Engine) Outdated() bool { return e.outdated }

// Passes returns about how often the engine must process each second of a long utterance that is stored: in overlapping
// windows, and then with both models. Format 1 can omit its previews.
func (e *Engine) Passes() float64 {
	if e.outdated {
		return 1
	}
	return 3
}

// Close ends the worker, unless another node of this process uses it.
func (e *Engine) Close() { e.release() }

// SampleRate implements asr.Client.
func (e *Engine) SampleRate() int { return sampleRate }

// Streaming implements asr.Client.
func (e *Engine) Streaming() bool { return false }

// Transcribe implements asr.Client. The audio must be closed.
func (e *Engine) Transcribe(ctx context.Context, r asr.Request) (asr.Result, error) {
	pcm := r.Audio.Samples()
	if len(pcm) > maxSamples {
		return asr.Result{}, errTooLong
	}
	q := question{Language: languages.Code(r.Language), Assumed: r.Assumed}
	d, _ := r.Progress.(draft)
	if !e.outdated && (r.Preview || d.from > 0) {
		return e.advance(ctx, q, pcm, d, !r.Preview)
	}
	q.Earlier = tokensOf(d.words)
	return e.transcribeWhole(ctx, q, pcm)
}

func (e *Engine) transcribeWhole(ctx context.Context, q question, pcm []int16) (asr.Result, error) {
	a, err := e.ask(ctx, q, pcm)
	if err != nil {
		return asr.Result{}, err
	}
	words, gaps, err := e.retrySkipped(ctx, question{Language: a.Language}, pcm, a.Speech, a.credibleWords())
	if err != nil {
		return asr.Result{}, err
	}
	words = timed(words, a.spoken(gaps))
	result := asr.Result{Language: a.Language, Segments: segmentsOf(words, gaps, nil, spanOf(pcm))}
	if !e.outdated && len(result.Segments) > 0 {
		result.Progress = draft{words: words, settled: len(words), language: a.Language}
	}
	return result, nil
}

// retrySkipped adds words for the detected speech that has none, and returns the speech that still has none.
func (e *Engine) retrySkipped(
	ctx context.Context, q question, pcm []int16, detected []speech, words []word,
) (_ []word, gaps []span, _ error) {
	for _, s := range skipped(detected, words) {
		found, err := e.retry(ctx, q, pcm, s)
		if err != nil {
			return nil, nil, err
		}
		if len(found) == 0 {
			gaps = append(gaps, s)
		}
		at, _ := slices.BinarySearchFunc(words, s, func(w word, s span) int { return byStart(w.span, s) })
		found = found[repeated(words[:at], found):]
		words = slices.Insert(words, at, found[:len(found)-anticipated(found, words[at:])]...)
	}
	return words, gaps, nil
}

func spanOf(pcm []int16) span { return span{End: float64(len(pcm)) / sampleRate} }

// anticipated returns how many of the found words at the end are also the first of the following ones.
func anticipated(found, following []word) int {
	for n := min(len(found), len(following)); n > 0; n-- {
		if slices.EqualFunc(found[len(found)-n:], following[:n], word.resembles) {
			return n
		}
	}
	return 0
}

// retry transcribes a part of an utterance by itself. The model sometimes stops early, or omits a sentence.
func (e *Engine) retry(ctx context.Context, q question, pcm []int16, s span) ([]word, error) {
	from := min(max(0, int((s.Start-retryMargin)*sampleRate)), len(pcm))
	to := max(from, min(len(pcm), int((s.End+retryMargin)*sampleRate)))
	a, err := e.ask(ctx, q, pcm[from:to])
	words := a.credibleWords()
	if meanScore(words) < minRetryScore {
		return nil, err
	}
	place := func(t float64) float64 { return min(max(t+float64(from)/sampleRate, s.Start), s.End) }
	for i, w := range words {
		words[i].span = span{place(w.Start), place(w.End)}
	}
	return words, err
}
