package score

import (
	"slices"
	"testing"
)

func turn(speaker string, start, end float64) Turn { return Turn{Span{start, end}, speaker} }

// Ann speaks alone for 8 s and Bob for 4 s. Both speak from 8 s to 10 s.
var dialogue = []Turn{turn("ann", 0, 10), turn("bob", 8, 14)}

func TestSpeakerScores(t *testing.T) {
	for _, c := range []struct {
		name        string
		labels      []Turn
		attribution Attribution
		diarization Diarization
	}{
		{"perfect", []Turn{turn("2", 0, 10), turn("1", 8, 14)}, Attribution{12, 12, 12}, Diarization{16, 0, 0, 0}},
		{"nothing", nil, Attribution{12, 0, 0}, Diarization{16, 16, 0, 0}},
		{"one label", []Turn{turn("1", 0, 15)}, Attribution{12, 12, 8}, Diarization{16, 2, 1, 4}},
		{
			"one voice in two labels",
			[]Turn{turn("1", 0, 5), turn("2", 5, 8), turn("3", 10, 13)},
			Attribution{12, 11, 8},
			Diarization{16, 5, 0, 3},
		},
		{
			"the largest pair is not in the best mapping",
			[]Turn{turn("1", 0, 5), turn("2", 5, 8), turn("1", 10, 14)},
			Attribution{12, 12, 7},
			Diarization{16, 4, 0, 5},
		},
		{"both always", []Turn{turn("1", 0, 14), turn("2", 0, 14)}, Attribution{12, 12, 6}, Diarization{16, 0, 12, 0}},
		{"unknown", []Turn{turn("1", 0, 8), turn("", 10, 14)}, Attribution{12, 12, 8}, Diarization{16, 4, 0, 4}},
	} {
		if got := Attribute(dialogue, c.labels); got != c.attribution {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.attribution)
		}
		if got := Diarize(dialogue, c.labels, 0); got != c.diarization {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.diarization)
		}
	}
}

func TestCollarExcusesBoundaries(t *testing.T) {
	got := Diarize(dialogue, []Turn{turn("1", 0.25, 10.25), turn("2", 10.25, 15)}, 0.25)
	if want := (Diarization{Speech: 7.5 + 2*1.5 + 3.5, Missed: 1.5, FalseAlarm: 0.75}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestParseRTTM(t *testing.T) {
	turns, err := ParseRTTM("SPEAKER a 1 0 10 <NA> <NA> ann <NA> <NA>\n\nSPEAKER a 1 8.0 6.0 <NA> <NA> bob <NA> <NA>\n")
	if err != nil || !slices.Equal(turns["a"], dialogue) {
		t.Errorf("turns %v, error %v, want %v", turns, err, dialogue)
	}
	for _, line := range []string{"SPEAKER a 1 0 10", "SPEAKER a 1 x 10 <NA> <NA> ann"} {
		if _, err := ParseRTTM(line); err == nil {
			t.Errorf("%q was accepted", line)
		}
	}
}
