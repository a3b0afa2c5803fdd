package main

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"maille/bench/speech/score"
)

// wordErrors counts the words of people's transcripts, and the errors against them.
type wordErrors struct{ words, subtitles, transcript int }

func (e wordErrors) plus(f wordErrors) wordErrors {
	return wordErrors{e.words + f.words, e.subtitles + f.subtitles, e.transcript + f.transcript}
}

// wordErrors returns the counts of each recording that has a transcript.
func (m *meeting) wordErrors() map[string]wordErrors {
	var references [][]string
	for _, r := range m.Recordings {
		if r.Text != "" {
			references = append(references, score.Words(m.Language, r.Text))
		}
	}
	continues := len(references) < len(m.Recordings)
	subtitles := score.Errors(references, score.Words(m.Language, m.subtitles()), continues)
	stored := score.Errors(references, score.Words(m.Language, m.transcript()), continues)
	counts := make(map[string]wordErrors)
	for i, reference := range references {
		counts[m.Recordings[i].Name] = wordErrors{len(reference), subtitles[i], stored[i]}
	}
	return counts
}

// sum adds up the recordings whose names start with a prefix.
func sum(counts map[string]wordErrors, prefix string) (total wordErrors) {
	for name, e := range counts {
		if strings.HasPrefix(name, prefix) {
			total = total.plus(e)
		}
	}
	return total
}

// loadBaseline returns an earlier run's counts for the recordings in counts.
func loadBaseline(out string, counts map[string]wordErrors) (map[string]wordErrors, error) {
	meetings, err := loadMeetings(filepath.Join(out, "subtitles"))
	if err != nil {
		return nil, err
	}
	baseline := meetings[0].wordErrors()
	maps.DeleteFunc(baseline, func(name string, _ wordErrors) bool { return counts[name].words == 0 })
	for name, e := range counts {
		if baseline[name].words != e.words {
			return nil, fmt.Errorf("the baseline in %s lacks %s, or had another transcript of it", out, name)
		}
	}
	return baseline, nil
}

func reportWordErrors(m *meeting, baselineDir string) (err error) {
	counts := m.wordErrors()
	if len(counts) == 0 {
		fmt.Println("\n== Word errors: not measured, because no recording has a transcript")
		return nil
	}
	var baseline map[string]wordErrors
	if baselineDir != "" {
		baseline, err = loadBaseline(baselineDir, counts)
	}
	fmt.Printf("\n== Word errors\n%-24s %6s %14s %14s", "", "words", "subtitles", "transcript")
	if baseline != nil {
		fmt.Printf(" %14s", "baseline")
	}
	fmt.Println()
	row := func(name string, e, before wordErrors) {
		cell := func(n int) string { return fmt.Sprintf(" %5d %7.1f%%", n, percent(n, e.words)) }
		fmt.Printf("%-24s %6d%s%s", name, e.words, cell(e.subtitles), cell(e.transcript))
		if baseline != nil {
			fmt.Print(cell(before.transcript))
		}
		fmt.Println()
	}
	sets := make(map[string]bool)
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		row(name, counts[name], baseline[name])
		if set, _, ok := strings.Cut(name, "-"); ok {
			sets[set+"-"] = true
		}
	}
	for _, set := range slices.Sorted(maps.Keys(sets)) {
		row("all of "+set+"*", sum(counts, set), sum(baseline, set))
	}
	total, before := sum(counts, ""), sum(baseline, "")
	row("all", total, before)
	if total.transcript > total.subtitles {
		err = errors.Join(err, errors.New("the transcript has more word errors than the subtitles"))
	}
	if baseline != nil && 3*total.transcript > 2*before.transcript {
		err = errors.Join(err, fmt.Errorf("the transcript has %d word errors, and the target is a third fewer than %d",
			total.transcript, before.transcript))
	}
	return err
}
