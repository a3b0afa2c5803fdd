package engine

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"maille/node/subtitles/asr"
)

// Times are in seconds, and scores are the mean log probabilities of tokens.
const (
	// The model writes "Oui" or "Merci" for a noise. Words must reach minDoubtfulScore if they are typical of that, or
	// if their audio is below this probability of speech and shorter than minDoubtfulLength.
	likelySpeech      = 0.8
	minDoubtfulLength = 1
	minDoubtfulScore  = -0.3
	// Likely speech without a word for minSkippedLength was skipped. Hesitations, and errors of timing, are shorter.
	minSkippedLength = 2
	// maxSpeechPause joins the speech around a breath.
	maxSpeechPause = 0.5
	// minRetryScore separates a second attempt's words from guesses.
	minRetryScore = -1
)

// backchannels are what the model writes for a sneeze or a note of music. They are doubtful below clearSpeech.
var backchannels = regexp.MustCompile(`(?i)^(?:(?:yeah|okay|sure|mm-hmm|hm+)\W*)+$`)

const clearSpeech = 0.95

func byStart(a, b span) int { return cmp.Compare(a.Start, b.Start) }

func meanScore(words []word) (score float64) {
	for _, w := range words {
		score += w.Score / float64(len(words))
	}
	return score
}

func textOf(words []word) string {
	texts := make([]string, len(words))
	for i, w := range words {
		texts[i] = w.Word
	}
	return strings.Join(texts, " ")
}

// credibleWords returns nothing if the utterance is probably a noise.
func (a answer) credibleWords() []word {
	var length, probability float64
	for _, s := range a.Speech {
		length, probability = length+s.length(), max(probability, s.Probability)
	}
	text := textOf(a.Words)
	doubtful := probability < likelySpeech && length < minDoubtfulLength || asr.TypicalOfNoise(text) ||
		probability < clearSpeech && backchannels.MatchString(text)
	if doubtful && meanScore(a.Words) < minDoubtfulScore || !slices.ContainsFunc(a.Words, word.hasLetters) {
		return nil
	}
	return a.Words
}

func (w word) hasLetters() bool {
	return strings.ContainsFunc(w.Word, func(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Number) })
}

// resembles ignores case and punctuation.
func (w word) resembles(other word) bool {
	return strings.EqualFold(strings.Trim(w.Word, punctuation), strings.Trim(other.Word, punctuation))
}

const punctuation = ` .,;:?!…"«»`

// spoken returns the detected speech outside the gaps.
func (a answer) spoken(gaps []span) (out []span) {
	for _, s := range a.Speech {
		for _, gap := range gaps {
			if gap.Start > s.Start && gap.Start < s.End {
				out = append(out, span{s.Start, gap.Start})
			}
			if gap.Start < s.End {
				s.Start = max(s.Start, gap.End)
			}
		}
		if s.length() > 0 {
			out = append(out, s.span)
		}
	}
	return out
}

// skipped returns the speech for which there are no words.
func skipped(detected []speech, words []word) (out []span) {
	var stretches []span
	for _, s := range detected {
		switch n := len(stretches); {
		case s.Probability < likelySpeech:
		case n > 0 && s.Start-stretches[n-1].End <= maxSpeechPause:
			stretches[n-1].End = s.End
		default:
			stretches = append(stretches, s.span)
		}
	}
	for _, s := range stretches {
		for _, w := range words {
			if before := (span{s.Start, min(w.Start, s.End)}); before.length() >= minSkippedLength {
				out = append(out, before)
			}
			s.Start = max(s.Start, w.End)
		}
		if s.length() >= minSkippedLength {
			out = append(out, s)
		}
	}
	return out
}

// segmentsOf divides an utterance at its gaps, and into its turns, if it has any. A turn without words gives its time
// to the one before it.
func segmentsOf(words []word, gaps []span, turns []turn, whole span) (segments []asr.Segment) {
	gaps = slices.Clone(gaps)
	last := -1 // the turn of the last segment, unless that is a gap
	add := func(s asr.Segment) {
		if n := len(segments); n > 0 {
			s.Start = max(s.Start, segments[n-1].Start)
			if !segments[n-1].Missing {
				segments[n-1].End = s.Start
			}
		}
		segments = append(segments, s)
	}
	var start time.Duration // the earliest for the next segment
	addGaps := func(before float64) {
		for ; len(gaps) > 0 && gaps[0].Start < before; gaps = gaps[1:] {
			add(asr.Segment{Start: duration(gaps[0].Start), End: duration(gaps[0].End), Missing: true})
			last, start = -1, duration(gaps[0].End)
		}
	}
	at := 0
	for i, w := range words {
		addGaps(w.middle())
		for at < len(turns)-1 && wordsBefore(words, turns[at].End) <= i {
			at++
		}
		if at == last {
			segments[len(segments)-1].Text += " " + w.Word
			continue
		}
		s := asr.Segment{Start: start, End: duration(whole.End), Text: w.Word}
		if len(turns) > 0 {
			t := turns[at]
			s.Print = &asr.VoicePrint{Embedding: t.Print, Duration: duration(t.PrintSeconds), Speaker: t.Speaker}
			if last >= 0 {
				s.Start = duration(t.Start)
			}
		}
		add(s)
		last = at
	}
	addGaps(whole.End)
	return asr.Spoken(segments)
}

func duration(seconds float64) time.Duration {
	return time.Duration(seconds * float64(time.Second)).Round(time.Millisecond)
}
