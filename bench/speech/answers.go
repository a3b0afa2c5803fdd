package main

import (
	"errors"
	"fmt"
	"strings"

	"maille/bench/speech/score"
)

// rightAnswersTarget is in percent.
const rightAnswersTarget = 90

// The names of the meetings.
const answersMeeting, noiseMeeting = "answers", "noise"

// syntheticNoises are ffmpeg sources, by name.
var syntheticNoises = [][2]string{
	{"typing", typing},
	{"bursts", "anoisesrc=c=pink:a=0.5:seed=1,volume='lt(mod(t,2),0.2+0.15*floor(t/2))':eval=frame"},
}

func planAnswers(o options) (map[string]plan, error) {
	if o.words == "" {
		return nil, errors.New("-only answers needs -words")
	}
	answers, err := loadRecording(o.words)
	if err != nil {
		return nil, err
	}
	if answers.Text == "" {
		return nil, fmt.Errorf("%s needs a .txt file beside it that lists its words", o.words)
	}
	var noises []recording
	if o.noise != "" {
		noises, err = loadRecordings(o.noise, o.selects)
		if err != nil {
			return nil, err
		}
	}
	for _, source := range syntheticNoises {
		pcm, err := render(speechRate, "-f", "lavfi", "-i", source[1], "-t", "10")
		if err != nil {
			return nil, err
		}
		noises = append(noises, recording{Name: source[0], pcm: pcm})
	}
	return map[string]plan{
		answersMeeting: {Language: o.language, Detect: o.detect, Recordings: []recording{answers}},
		noiseMeeting:   {Language: o.language, Detect: o.detect, Recordings: noises},
	}, nil
}

func reportAnswers(_ options, meetings []*meeting) (err error) {
	for _, m := range meetings {
		if m.name() == noiseMeeting {
			err = errors.Join(err, reportNoise(m))
			continue
		}
		said := score.Words(m.Language, m.Recordings[0].Text)
		fmt.Printf("\n== One-word answers\nsaid:       %s\n", strings.Join(said, " "))
		for _, text := range [][2]string{{"subtitles", m.subtitles()}, {"transcript", m.transcript()}} {
			written := score.Words(m.Language, text[1])
			right := len(score.Matches(said, written))
			fmt.Printf("%-11s %s\n  %d of %d right, %d word errors\n", text[0]+":", text[1], right, len(said),
				score.Distance(said, written))
			if percent(right, len(said)) < rightAnswersTarget {
				err = errors.Join(err, fmt.Errorf("%s: the target is %d%% right answers", text[0], rightAnswersTarget))
			}
		}
	}
	return err
}

// reportNoise counts fillers too.
func reportNoise(m *meeting) error {
	stored := len(strings.Fields(m.transcript()))
	fmt.Printf("\n== %d noises without speech: %d words in the subtitles, %d in the transcript\n",
		len(m.Recordings), len(m.Words), stored)
	for _, s := range m.document.Segments {
		fmt.Printf("  %s: %q\n", m.locate(m.span(s).End), s.Text)
	}
	if len(m.Words) > 0 {
		fmt.Printf("  subtitles: %q\n", m.subtitles())
	}
	if len(m.Words)+stored > 0 {
		return errors.New("noise produced words")
	}
	return nil
}
