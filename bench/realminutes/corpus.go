package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"maille/node/minutes/drafting"
	"maille/node/transcripts/transcript"
)

// load returns the lines that an argument names.
func load(corpus, name string) ([]drafting.Line, error) {
	if filepath.Ext(name) == ".json" {
		return loadTranscript(name)
	}
	var meeting string
	var from, to float64
	if _, err := fmt.Sscanf(strings.Replace(name, ":", " ", 1), "%s %f-%f", &meeting, &from, &to); err != nil {
		return nil, fmt.Errorf("%q is neither a JSON file nor MEETING:FROM-TO", name)
	}
	files, _ := filepath.Glob(filepath.Join(corpus, meeting+"*.0.ctm")) // a bad pattern matches nothing
	if len(files) != 1 {
		return nil, fmt.Errorf("-corpus has %d files for the meeting %s", len(files), meeting)
	}
	data, err := os.ReadFile(files[0])
	return cut(parseCTM(string(data)), transcript.Seconds(from*60), transcript.Seconds(to*60)), err
}

func loadTranscript(file string) (lines []drafting.Line, err error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	doc, err := transcript.Parse(data)
	if err != nil {
		return nil, err
	}
	return drafting.LinesOf(doc), nil
}

var (
	turnMarker = regexp.MustCompile(`^<start=.*speaker=(\w+)>$`)
	spacing    = strings.NewReplacer("' ", "'", " .", ".", " ,", ",", " <unk>", "")
)

// parseCTM reads a file with a word on each line, whose third and fifth columns are its time and its text. A marker in
// place of a word starts a turn.
func parseCTM(data string) (lines []drafting.Line) {
	for row := range strings.Lines(data) {
		columns := strings.Split(row, "\t")
		if len(columns) < 5 {
			continue
		}
		if marker := turnMarker.FindStringSubmatch(columns[4]); marker != nil {
			start, _ := strconv.ParseFloat(columns[2], 64) // a damaged time only misplaces the turn
			lines = append(lines, drafting.Line{Speaker: marker[1], Start: transcript.Seconds(start)})
		} else if len(lines) > 0 {
			lines[len(lines)-1].Text += " " + columns[4]
		}
	}
	for i, l := range lines {
		lines[i].Text = strings.TrimSpace(spacing.Replace(l.Text))
	}
	return lines
}

func cut(lines []drafting.Line, from, to transcript.Seconds) (stretch []drafting.Line) {
	for _, l := range lines {
		if from <= l.Start && l.Start < to {
			l.Start -= from
			stretch = append(stretch, l)
		}
	}
	return stretch
}
