package readback

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	"maille/bench/robustness/history"
)

const (
	// WordInterval is the time between a speaker's words. Word n ends within a FrameInterval after n intervals.
	WordInterval = 2 * time.Second
	// wordTolerance adds that FrameInterval to timeTolerance.
	wordTolerance = timeTolerance + FrameInterval
)

// Word returns the text of a speaker's nth word.
func Word(n int) string { return fmt.Sprintf("word%03d", n) }

var wordPattern = regexp.MustCompile(`word(\d{3})`)

// Words returns the numbers of the words in a file of any format.
func Words(content []byte) (numbers []int) {
	for _, match := range wordPattern.FindAllSubmatch(content, -1) {
		n, _ := strconv.Atoi(string(match[1])) // the pattern only matches numbers
		numbers = append(numbers, n)
	}
	return numbers
}

// Transcript is what a run has observed of the transcripts of a room with one speaker.
type Transcript struct {
	// Start is the true time of the start of the run.
	Start time.Time
	// Skew is the error of the one wrong clock, and RecordingSkew that of each recording's times, by egress ID.
	Skew          time.Duration
	RecordingSkew map[string]time.Duration
	Delays        Delays
	Wipes         Wipes
	// Stored has the words that any journal or file has ever held, each with the path of one.
	Stored map[int]string
	// Versions has the number of words in the successive contents of each JSON file, by path.
	Versions map[string][]int
	// Unconditional is as in Recording.
	Unconditional bool
	// Files has the current content of the JSON files that transcript_ready has announced, by location.
	Files map[string][]byte
}

type document struct {
	Started   time.Time
	Recording string
	Segments  []struct {
		Start, End float64 // seconds since Started
		Text       string
	}
}

// CheckTranscript checks that every stored word is in an announced file, at its right time. It adds its findings to
// report.
func CheckTranscript(t Transcript, report *history.Report) {
	violated := func(format string, args ...any) {
		v := history.Violation{Invariant: history.Transcripts, Detail: fmt.Sprintf(format, args...)}
		report.Violations = append(report.Violations, v)
	}
	lost := maps.Clone(t.Stored)
	maps.DeleteFunc(lost, func(word int, _ string) bool { return t.Wipes.explain(time.Duration(word) * WordInterval) })
	for location, content := range t.Files {
		var doc document
		if err := json.Unmarshal(content, &doc); err != nil {
			violated("%s is unreadable: %v", location, err)
		}
		words := Words(content)
		for _, word := range words {
			delete(lost, word)
		}
		slices.Sort(words)
		if len(slices.Compact(words)) < len(words) {
			violated("%s repeats words: %v", location, Words(content))
		}
		if misplaced := t.misplaced(doc); len(misplaced) > 0 {
			violated("%s has the words %v at the wrong time", location, misplaced)
		}
	}
	report.Counts[string(history.Transcripts)+": checked"] += len(t.Stored)
	if words := slices.Sorted(maps.Keys(lost)); len(words) > 0 {
		violated("no announced file has the words %v; the first was in %s", words, lost[words[0]])
	}
	for path, sizes := range t.Versions {
		if sizes[len(sizes)-1] < slices.Max(sizes) || !t.Unconditional && !slices.IsSorted(sizes) {
			violated("%s was replaced by a file with fewer words: %v", path, sizes)
		}
	}
}

// misplaced returns the words whose segment is at the wrong time. A document may follow any one node's clock, unless it
// is aligned with a recording.
func (t Transcript) misplaced(doc document) []int {
	onClock := func(skew time.Duration) (words []int) {
		origin := doc.Started.Sub(t.Start) - skew
		at := func(seconds float64) time.Duration { return origin + time.Duration(seconds*float64(time.Second)) }
		for _, s := range doc.Segments {
			for _, word := range Words([]byte(s.Text)) {
				spoken, segment := time.Duration(word)*WordInterval, span{at(s.Start), at(s.End)}
				if !segment.contains(spoken, wordTolerance) && !t.Delays.explain(spoken, segment.from) {
					words = append(words, word)
				}
			}
		}
		return words
	}
	if skew, aligned := t.RecordingSkew[doc.Recording]; aligned {
		return onClock(skew)
	}
	if len(onClock(t.Skew)) == 0 {
		return nil
	}
	return onClock(0)
}
