package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"

	"maille/node/minutes/cues"
	"maille/node/minutes/drafting"
	"maille/node/transcripts/transcript"
)

// example is a few turns of a meeting.
type example struct {
	Language string
	Turns    []struct{ Speaker, Text string }
	// Outcomes has "adopted", "rejected" or "agreed" for each decision that the turns take.
	Outcomes []string
	// Plain means an ordinary announcement of one result.
	Plain bool
}

func (e example) lines() (lines []drafting.Line) {
	for i, t := range e.Turns {
		lines = append(lines, drafting.Line{Speaker: t.Speaker, Text: t.Text, Start: transcript.Seconds(i)})
	}
	return lines
}

// isWrong reports whether the stated outcomes are not among the expected ones, in their order. "Adopted" and "agreed"
// count as the same.
func isWrong(stated []cues.Kind, expected []string) bool {
	for _, kind := range stated {
		i := slices.IndexFunc(expected, func(e string) bool { return (e == "rejected") == (kind == cues.Rejected) })
		if i < 0 {
			return true
		}
		expected = expected[i+1:]
	}
	return false
}

// tally counts examples. Its last three fields divide the plain ones, apart from those that are wrong.
type tally struct{ wrong, stated, marked, notFound int }

// add returns what was counted, or "".
func (t *tally) add(e example, rulings []drafting.Ruling, states func(drafting.Ruling) bool) string {
	var stated []cues.Kind
	for _, r := range rulings {
		if states(r) {
			stated = append(stated, r.Kind)
		}
	}
	switch {
	case isWrong(stated, e.Outcomes):
		t.wrong++
		return "wrong"
	case !e.Plain:
	case len(rulings) == 0:
		t.notFound++
		return "not found"
	case len(stated) < len(e.Outcomes):
		t.marked++
		return "marked"
	default:
		t.stated++
	}
	return ""
}

func (t tally) String() string {
	return fmt.Sprintf("%d wrong; plain announcements: %d stated, %d marked, %d not found",
		t.wrong, t.stated, t.marked, t.notFound)
}

// scoreExamples prints the examples of a file that either check gets wrong, and the totals.
func scoreExamples(ctx context.Context, out io.Writer, client *drafting.Client, file string) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var examples []example
	if err := json.Unmarshal(data, &examples); err != nil {
		return err
	}
	var wording, both tally
	for i, e := range examples {
		rulings, err := client.Rulings(ctx, e.Language, e.lines())
		if err != nil {
			return err
		}
		alone := wording.add(e, rulings, func(r drafting.Ruling) bool { return r.Stated })
		if result := both.add(e, rulings, func(r drafting.Ruling) bool { return r.Confirmed }); result+alone != "" {
			fmt.Fprintf(out, "%d: wording %q, both checks %q: %v\n", i, alone, result, e.Turns)
		}
	}
	fmt.Fprintf(out, "%s, %d examples\nWording alone: %v\nBoth checks: %v\n", file, len(examples), wording, both)
	return nil
}
