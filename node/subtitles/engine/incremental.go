package engine

import (
	"context"
	"math"
	"slices"

	"maille/node/subtitles/asr"
)

// On a CPU, the model is too slow to transcribe a growing utterance again for each subtitle. It only gets a window with
// the audio that has no subtitle yet, and a few words before it. Times are in seconds.
const (
	// The model completes a sentence that is cut off, so the words in the last unsettledLength of a window must wait.
	unsettledLength = 0.6
	// contextLength of settled words start a window, because the model mistakes and capitalises its first word, and
	// because the times of words are estimates.
	contextLength = 1.1
	// A window keeps at most maxWordlessLength of audio after its last word.
	maxWordlessLength = 4
	// The same overlapWords in two texts outweigh a difference of two seconds in their times.
	overlapWords, matchWeight = 4, 0.5
)

// draft is what the windows of an utterance have found. It is asr.Result.Progress, and is never modified.
type draft struct {
	words    []word // with times in the utterance
	settled  int    // how many of them are final
	from     float64
	language string
}

// advance transcribes the next window, and returns all settled words.
func (e *Engine) advance(ctx context.Context, q question, pcm []int16, d draft, ended bool) (asr.Result, error) {
	if q.Language == "" || q.Assumed && d.language != "" {
		q.Language, q.Assumed = d.language, true
	}
	q.Earlier = tokensOf(slices.DeleteFunc(slices.Clone(d.words), func(w word) bool { return w.middle() < d.from }))
	a, err := e.ask(ctx, q, pcm[min(int(d.from*sampleRate), len(pcm)):])
	if err != nil {
		return asr.Result{}, err
	}
	whole := spanOf(pcm)
	d = d.add(a, whole.End, ended)
	return asr.Result{Language: d.language, Segments: segmentsOf(d.words[:d.settled], nil, nil, whole), Progress: d}, nil
}

// add takes the answer for the window from d.from to end.
func (d draft) add(a answer, end float64, ended bool) draft {
	found := movedWords(timed(a.credibleWords(), a.spoken(nil)), d.from)
	if len(found) > 0 {
		d.language = a.Language
	}
	found = found[repeated(d.words[:d.settled], found):]
	if len(found) > 0 || !ended { // if the last window has no new word, the unsettled ones are better than none
		d.words = slices.Concat(d.words[:d.settled], found)
	}
	for d.settled < len(d.words) && (ended || d.isSettled(end)) {
		d.settled++
	}
	d.from = max(d.from, d.nextStart(end))
	return d
}

// isSettled reports whether more audio is unlikely to change the first unsettled word. The last word gets a full stop
// in any case, so it also waits.
func (d draft) isSettled(end float64) bool {
	return d.settled < len(d.words)-1 && d.words[d.settled].End <= end-unsettledLength
}

func (d draft) nextStart(end float64) (start float64) {
	if d.settled > 0 {
		start = d.words[d.settled-1].End - contextLength
	}
	if d.settled == len(d.words) {
		return max(start, end-maxWordlessLength)
	}
	return start
}

// repeated returns how many of the found words repeat the end of the known ones, judging by their text and their times.
func repeated(known, found []word) int {
	if len(known) == 0 || len(found) == 0 {
		return 0
	}
	return cheapest(len(found), func(n int) float64 {
		cost := math.Abs(boundary(found, n) - known[len(known)-1].End)
		for back := 1; back <= min(overlapWords, n, len(known)); back++ {
			if found[n-back].resembles(known[len(known)-back]) {
				cost -= matchWeight
			}
		}
		return cost
	})
}

func tokensOf(words []word) (tokens []int) {
	for _, w := range words {
		tokens = append(tokens, w.Tokens...)
	}
	return tokens
}
