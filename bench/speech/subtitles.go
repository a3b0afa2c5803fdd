package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"maille/bench/speech/score"
)

// engineLatency is the target for the median time from the end of a word to the screen, in seconds.
const engineLatency = 4.0

// skipMark stands for speech that got no subtitle.
const skipMark = "[…]"

// planSubtitles plays the recordings that have a transcript first, because score.Errors can only ignore the end.
func planSubtitles(o options) (map[string]plan, error) {
	if !score.CanTellLanguage(o.language) {
		return nil, fmt.Errorf("-language %s has no list of frequent words in bench/speech/score", o.language)
	}
	all, err := loadRecordings(o.recordings, o.selects)
	if err != nil {
		return nil, err
	}
	recordings := slices.DeleteFunc(slices.Clone(all), func(r recording) bool { return r.Text == "" })
	if !o.transcribed {
		recordings = append(recordings, slices.DeleteFunc(all, func(r recording) bool { return r.Text != "" })...)
	}
	if len(recordings) == 0 {
		return nil, errors.New("no selected recording has a transcript in NAME.txt")
	}
	return map[string]plan{"meeting": {Language: o.language, Detect: o.detect, Recordings: recordings}}, nil
}

func reportSubtitles(o options, meetings []*meeting) error {
	m := meetings[0]
	voiced, err := m.voiced()
	if err != nil {
		return err
	}
	var stored, shown score.Timed
	for _, s := range m.document.Segments {
		words := score.Words(m.Language, s.Text)
		stored.Words = append(stored.Words, words...)
		stored.Times = append(stored.Times, voiced.Spread(words, m.span(s))...)
	}
	for _, w := range m.Words {
		shown.Add(score.Words(m.Language, w.Word), m.position(w.At))
	}
	var seconds float64
	for _, r := range m.Recordings {
		seconds += r.End - r.Start
	}
	fmt.Printf("== %d recordings in %s, %.0f s: %d words in the subtitles, %d in the transcript\n",
		len(m.Recordings), m.Language, seconds, len(shown.Words), len(stored.Words))
	return errors.Join(reportWordErrors(m, o.baseline), reportLanguage(m), reportLosses(m, stored, voiced),
		reportLatency(m, stored, shown))
}

func (m *meeting) voiced() (voiced score.Voiced, err error) {
	pcm, err := render(score.VoicedRate, "-i", m.path(audioFile))
	if err != nil {
		return nil, err
	}
	sample := func(at float64) int { return min(int(at*score.VoicedRate), len(pcm)) }
	for _, r := range m.Recordings {
		voiced = append(voiced, score.FindVoiced(pcm[sample(r.Start):sample(r.End)], r.Start)...)
	}
	return voiced, nil
}

func reportLanguage(m *meeting) (err error) {
	fmt.Printf("\n== Other languages (the transcript's is %q)\n", m.document.Language)
	if m.document.Language != m.Language {
		err = fmt.Errorf("the transcript's language is %q, not %q", m.document.Language, m.Language)
	}
	for _, text := range [][2]string{{"subtitles", m.subtitles()}, {"transcript", m.transcript()}} {
		passages, singleWords := score.Foreign(m.Language, text[1])
		fmt.Printf("%s: %d passages, and %d single words\n", text[0], len(passages), len(singleWords))
		for _, quote := range passages {
			fmt.Println("  passage:", quote)
		}
		for _, quote := range singleWords {
			fmt.Println("  word:   ", quote)
		}
		if len(passages) > 0 {
			err = errors.Join(err, fmt.Errorf("%d passages of the %s are in another language", len(passages), text[0]))
		}
	}
	return err
}

func reportLosses(m *meeting, stored score.Timed, voiced score.Voiced) error {
	var segments, gaps []score.Span
	var gapTime float64
	for _, s := range m.document.Segments {
		span := m.span(s)
		segments = append(segments, span)
		if s.Missing {
			gaps, gapTime = append(gaps, span), gapTime+span.End-span.Start
		}
	}
	fmt.Printf("\n== Lost speech\nmarked gaps: %d, %.1f s in all\n", len(gaps), gapTime)
	for _, gap := range gaps {
		fmt.Printf("  %s, for %.1f s\n", m.locate(gap.Start), gap.End-gap.Start)
	}
	runs := score.LostRuns(score.Words(m.Language, m.subtitles()), stored, gaps)
	fmt.Printf("runs of %d or more words that the subtitles showed and the transcript lacks: %d\n",
		score.LostRunSize, len(runs))
	for _, run := range runs {
		fmt.Printf("  after %s: %q became %q\n", m.locate(run.After), strings.Join(run.Words, " "),
			strings.Join(run.Instead, " "))
	}
	stretches := voiced.Unwritten(segments)
	fmt.Printf("stretches of speech with neither text nor a gap: %d\n", len(stretches))
	for _, s := range stretches {
		fmt.Printf("  %s, for %.1f s\n", m.locate(s.Start), s.End-s.Start)
	}
	if len(runs)+len(stretches) > 0 {
		return fmt.Errorf("the transcript lost %d runs of words and %d stretches of speech", len(runs), len(stretches))
	}
	return nil
}

func reportLatency(m *meeting, said, shown score.Timed) error {
	latencies := score.Latencies(said, shown)
	n := len(latencies)
	if n == 0 {
		return errors.New("the subtitles showed no word of the transcript")
	}
	fmt.Printf("\n== Latency from word to screen, for %d of %d words: median %.1f s, p95 %.1f s, maximum %.1f s\n",
		n, len(said.Words), latencies[n/2], latencies[n*95/100], latencies[n-1])
	fmt.Println("A word's time is estimated by spreading its segment's words over the recording's voiced frames.")
	fmt.Printf("The subtitles marked %d omissions with %s.\n", strings.Count(m.subtitles(), skipMark), skipMark)
	if len(m.Lags) > 0 {
		lag := m.Lags[len(m.Lags)-1].Lag / 1000
		fmt.Printf("The microphone fell %.1f s behind the clock, which is allowed for.\n", lag)
	}
	if 2*n < len(said.Words) {
		return errors.New("the subtitles showed less than half of the transcript's words")
	}
	if latencies[n/2] > engineLatency {
		return fmt.Errorf("the target is a median latency of at most %v s", engineLatency)
	}
	return nil
}
