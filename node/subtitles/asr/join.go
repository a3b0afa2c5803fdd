package asr

import (
	"math"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// JoinPause makes a server end its sentence and its segment.
const JoinPause = 600 * time.Millisecond

// Joined is several utterances as the audio of one request.
type Joined struct {
	PCM     []int16
	cuts    []time.Duration // the middle of each pause
	lengths []time.Duration
	rate    int
}

// Join puts a pause between the utterances.
func Join(utterances [][]int16, rate int) Joined {
	j := Joined{rate: rate}
	for i, pcm := range utterances {
		if i > 0 {
			j.cuts = append(j.cuts, Whole(j.PCM).duration(rate)+JoinPause/2)
			j.PCM = append(j.PCM, make([]int16, int(JoinPause)*rate/int(time.Second))...)
		}
		j.PCM, j.lengths = append(j.PCM, pcm...), append(j.lengths, Whole(pcm).duration(rate))
	}
	return j
}

// mark says how many letters of a result precede a time in its audio.
type mark struct {
	at      time.Duration
	letters int
}

func countLetters(s string) (n int) {
	for _, r := range s {
		if unicode.In(r, unicode.Letter, unicode.Number) {
			n++
		}
	}
	return n
}

// Split returns a result for each utterance. Without the server's timestamps, it assumes an even rate of speech, so
// words can end up in an adjacent utterance. None is lost.
func (j Joined) Split(r Result) []Result {
	if len(j.cuts) == 0 {
		return []Result{r}
	}
	text := r.Text()
	words, done := strings.Fields(text), 0
	marks := append(append([]mark{{}}, r.marks...), mark{Whole(j.PCM).duration(j.rate), countLetters(text)})
	results := make([]Result, len(j.lengths))
	for i, length := range j.lengths {
		n := len(words)
		if i < len(j.cuts) {
			n = wordsBefore(words, lettersAt(marks, j.cuts[i])-done)
		}
		own := strings.Join(words[:n], " ")
		words, done, results[i].Language = words[n:], done+countLetters(own), r.Language
		if own != "" {
			results[i].Segments = []Segment{{End: length, Text: own}}
		}
	}
	return results
}

// lettersAt interpolates between marks.
func lettersAt(marks []mark, at time.Duration) int {
	for i, m := range marks[1:] {
		if before := marks[i]; m.at > at && before.at <= at {
			return before.letters + int(float64(m.letters-before.letters)*float64(at-before.at)/float64(m.at-before.at))
		}
	}
	return marks[len(marks)-1].letters
}

// wordsBefore returns how many words contain about this many letters. It prefers the end of a sentence.
func wordsBefore(words []string, letters int) (n int) {
	const midSentenceCost = 15 // letters, which is a second of speech
	best, seen := math.Abs(float64(letters)), 0
	for i, word := range words {
		seen += countLetters(word)
		cost := math.Abs(float64(letters - seen))
		if last, _ := utf8.DecodeLastRuneInString(word); !strings.ContainsRune(".?!…。", last) && cost > 0 {
			cost += midSentenceCost
		}
		if cost <= best {
			best, n = cost, i+1
		}
	}
	return n
}
