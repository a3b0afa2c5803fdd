package engine

import (
	"cmp"
	"context"
	"slices"

	"maille/node/subtitles/asr"
	"maille/node/util/languages"
)

// passage is consecutive utterances of one microphone, without the pauses between them. The models make about a fifth
// fewer errors in it than in each utterance alone, because people pause in the middle of their sentences.
type passage struct {
	pcm    []int16
	parts  []part
	speech []span
	shown  []word // by the subtitles
}

// part is an utterance with speech.
type part struct {
	span         // in the passage
	index    int // of its request
	pcm      []int16
	speakers answer // with times in the utterance
}

// TranscribePassage is the second pass, which gives way to Transcribe. It returns a result for each request. Together
// they must have at most MaxAudio, in the language of the first. The engine must not be outdated.
func (e *Engine) TranscribePassage(ctx context.Context, requests []asr.Request) ([]asr.Result, error) {
	results := make([]asr.Result, len(requests))
	p, err := e.assemble(ctx, requests)
	if err != nil || len(p.parts) == 0 {
		return results, err
	}
	first, _ := requests[0].Progress.(draft)
	text, err := e.ask(ctx, question{
		Task: passageTask, Language: cmp.Or(first.language, languages.Code(requests[0].Language)),
		Assumed: requests[0].Assumed, Earlier: tokensOf(p.shown), background: true,
	}, p.pcm)
	if err != nil {
		return nil, err
	}
	byPart := p.divide(p.words(text))
	if p.isMisplaced(text, byPart) || p.movesShownWords(text, byPart) {
		return e.transcribeEach(ctx, requests)
	}
	retry := question{Language: text.Language, background: true}
	for i, words := range byPart {
		part := p.parts[i]
		words = answer{Words: words, Speech: part.speakers.Speech}.credibleWords()
		words, gaps, err := e.retrySkipped(ctx, retry, part.pcm, part.speakers.Speech, words)
		if err != nil {
			return nil, err
		}
		segments := segmentsOf(words, gaps, part.speakers.Turns, spanOf(part.pcm))
		results[part.index] = asr.Result{Language: text.Language, Segments: segments}
	}
	return results, nil
}

func (e *Engine) transcribeEach(ctx context.Context, requests []asr.Request) (results []asr.Result, _ error) {
	for one := range slices.Chunk(requests, 1) {
		result, err := e.TranscribePassage(ctx, one)
		if err != nil {
			return nil, err
		}
		results = append(results, result...)
	}
	return results, nil
}

// assemble finds the speech and the speakers of each utterance, and joins those that contain speech.
func (e *Engine) assemble(ctx context.Context, requests []asr.Request) (p passage, _ error) {
	for i, r := range requests {
		pcm, start := r.Audio.Samples(), spanOf(p.pcm).End
		if len(p.pcm)+len(pcm) > maxSamples {
			return p, errTooLong
		}
		speakers, err := e.ask(ctx, question{Task: speakersTask, Voices: r.VoicePrints, background: true}, pcm)
		if err != nil {
			return p, err
		}
		if len(speakers.Speech) == 0 {
			continue
		}
		p.pcm, p.parts = append(p.pcm, pcm...), append(p.parts, part{spanOf(pcm).moved(start), i, pcm, speakers})
		for _, s := range speakers.Speech {
			p.speech = append(p.speech, s.moved(start))
		}
		d, _ := r.Progress.(draft)
		p.shown = append(p.shown, movedWords(d.words, start)...)
	}
	return p, nil
}

// words combines the texts of both models. Each source of times is better than the previous one: an estimate for the
// whole passage, the subtitles' estimates for short windows, and Parakeet's timestamps.
func (p passage) words(text answer) []word {
	words := retimed(timed(text.Words, p.speech), p.shown)
	verbatim := slices.DeleteFunc(slices.Clone(text.Verbatim), word.isHesitation)
	if !agree(words, verbatim) {
		return words
	}
	return withVerbatim(retimed(words, verbatim), verbatim, p.shown, text.Language)
}

// divide returns the words of each part, with times in its utterance.
func (p passage) divide(words []word) [][]word {
	byPart, at := make([][]word, len(p.parts)), 0
	for _, w := range words {
		for at < len(p.parts)-1 && w.middle() >= p.parts[at].End {
			at++
		}
		w.span = w.moved(-p.parts[at].Start)
		byPart[at] = append(byPart[at], w)
	}
	return byPart
}

// isMisplaced reports whether an utterance has probably lost its words to a neighbour, because most times are only
// estimates. That happens in a series of numbers, which one text spells out and another does not.
func (p passage) isMisplaced(text answer, byPart [][]word) bool {
	matched := max(len(align(text.Words, p.shown)), len(align(text.Words, text.Verbatim)))
	anyEmpty := slices.ContainsFunc(byPart, func(words []word) bool { return len(words) == 0 })
	return anyEmpty && 2*matched < len(text.Words)
}

// movesShownWords reports whether the text has what an utterance's subtitles showed, but gave it to another utterance.
// That happens if Parakeet skips some utterances, and one of its next words also occurs in them. The emptied ones would
// be transcribed again, and so appear twice.
func (p passage) movesShownWords(text answer, byPart [][]word) bool {
	words := timed(text.Words, p.speech)
	for i, shown := range p.divide(p.shown) {
		found := len(align(words, movedWords(shown, p.parts[i].Start)))
		if 2*found > len(shown) && 2*len(byPart[i]) < found {
			return true
		}
	}
	return false
}

func movedWords(words []word, by float64) []word {
	words = slices.Clone(words)
	for i, w := range words {
		words[i].span = w.moved(by)
	}
	return words
}
