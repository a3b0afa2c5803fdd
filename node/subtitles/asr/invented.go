package asr

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Given noise, Whisper recites the credits of the videos that it learned from, or repeats itself.

// credits matches such a sentence. A meeting can be about subtitles, so the word alone does not count.
var credits = regexp.MustCompile(`(?i)(^|[.!?…] )(?:` + strings.Join([]string{
	`[^.!?]*(?:sous-tit|subt[ií]t|untertitel|sottotitoli|ondertitel|legendas)[^.!?]*amara\.org[^.!?]*`,
	`sous-titr(?:age|es) (?:société radio-canada|st'? ?\d+|fr \d+|mfp|(?:réalisés?|faits?) para? [^.!?]*)`,
	`(?:subtitles|captions|captioning) by [^.!?]*`,
	`untertitel(?:ung)? (?:im auftrag )?des zdf[^.!?]*`,
	`merci d['’]avoir regardé(?: cette vidéo| la vidéo)?`,
	`thank(?:s| you)(?: so much)? for watching`,
}, "|") + `)(?: ?[.!?…]+|$)`)

// fillers are what Whisper most often writes for a noise. People say them too, so the server must also be in doubt.
var fillers = regexp.MustCompile(`(?i)^\W*(?:you|thank you|thanks|bye|merci|au revoir)\W*$`)

// TypicalOfNoise reports whether models often write this text when nothing was said.
func TypicalOfNoise(text string) bool { return fillers.MatchString(text) }

const (
	// Whisper's own thresholds for a segment without speech.
	noSpeechProbability = 0.6
	lowLogProbability   = -1
	// A phrase of up to maxLoopWords is a loop if it occurs minLoopRepeats times in a row, and fills minLoopLength words.
	// "Non, non, non, non" is speech.
	maxLoopWords   = 16
	minLoopRepeats = 3
	minLoopLength  = 9
)

// noSpeech takes the fields of a verbose_json segment, which are 0 if the server omits them.
func noSpeech(text string, probability, logProbability float64) bool {
	return probability > noSpeechProbability && (logProbability < lowLogProbability || TypicalOfNoise(text))
}

// withoutInventions removes credits, and all but the first round of a loop.
func withoutInventions(text string) string {
	words := strings.Fields(text)
	keys := make([]string, len(words))
	for i, w := range words {
		keys[i] = strings.ToLower(strings.TrimFunc(w, unicode.IsPunct))
	}
	for start := 0; start < len(words); start++ {
		for period := 1; period <= maxLoopWords; period++ {
			end := start + period
			for end < len(words) && keys[end] == keys[end-period] {
				end++
			}
			if end < len(words) { // only the end of the text cuts a round short
				end -= (end - start) % period
			}
			if end-start >= max(minLoopRepeats*period, minLoopLength) {
				words, keys = slices.Delete(words, start+period, end), slices.Delete(keys, start+period, end)
			}
		}
	}
	return credits.ReplaceAllString(strings.Join(words, " "), "$1")
}
