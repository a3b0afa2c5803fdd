package main

import (
	"slices"
	"testing"
)

func turnFixture(speaker string, start, end float64) speakerTurn {
	return speakerTurn{timeSpan{start, end}, speaker}
}

// Ann speaks alone for 8 s and Bob for 4 s. Both speak from 8 s to 10 s.
var dialogue = []speakerTurn{turnFixture("ann", 0, 10), turnFixture("bob", 8, 14)}

func TestSpeakerScores(t *testing.T) {
	for _, c := range []struct {
		name        string
		labels      []speakerTurn
		attribution attribution
		diarization diarization
	}{
		{
			"perfect",
			[]speakerTurn{turnFixture("2", 0, 10), turnFixture("1", 8, 14)},
			attribution{12, 12, 12},
			diarization{16, 0, 0, 0},
		},
		{"nothing", nil, attribution{12, 0, 0}, diarization{16, 16, 0, 0}},
		{"one label", []speakerTurn{turnFixture("1", 0, 15)}, attribution{12, 12, 8}, diarization{16, 2, 1, 4}},
		{
			"one voice in two labels",
			[]speakerTurn{turnFixture("1", 0, 5), turnFixture("2", 5, 8), turnFixture("3", 10, 13)},
			attribution{12, 11, 8},
			diarization{16, 5, 0, 3},
		},
		{
			"the largest pair is not in the best mapping",
			[]speakerTurn{turnFixture("1", 0, 5), turnFixture("2", 5, 8), turnFixture("1", 10, 14)},
			attribution{12, 12, 7},
			diarization{16, 4, 0, 5},
		},
		{
			"both always",
			[]speakerTurn{turnFixture("1", 0, 14), turnFixture("2", 0, 14)},
			attribution{12, 12, 6},
			diarization{16, 0, 12, 0},
		},
		{
			"unknown",
			[]speakerTurn{turnFixture("1", 0, 8), turnFixture("", 10, 14)},
			attribution{12, 12, 8},
			diarization{16, 4, 0, 4},
		},
	} {
		if got := attributeSpeakers(dialogue, c.labels); got != c.attribution {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.attribution)
		}
		if got := diarize(dialogue, c.labels, 0); got != c.diarization {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.diarization)
		}
	}
}

func TestCollarExcusesBoundaries(t *testing.T) {
	got := diarize(dialogue, []speakerTurn{turnFixture("1", 0.25, 10.25), turnFixture("2", 10.25, 15)}, 0.25)
	if want := (diarization{Speech: 7.5 + 2*1.5 + 3.5, Missed: 1.5, FalseAlarm: 0.75}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestParseRTTM(t *testing.T) {
	turns, err := parseRTTM("SPEAKER a 1 0 10 <NA> <NA> ann <NA> <NA>\n\nSPEAKER a 1 8.0 6.0 <NA> <NA> bob <NA> <NA>\n")
	if err != nil || !slices.Equal(turns["a"], dialogue) {
		t.Errorf("turns %v, error %v, want %v", turns, err, dialogue)
	}
	for _, line := range []string{"SPEAKER a 1 0 10", "SPEAKER a 1 x 10 <NA> <NA> ann"} {
		if _, err := parseRTTM(line); err == nil {
			t.Errorf("%q was accepted", line)
		}
	}
}
