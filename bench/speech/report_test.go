package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/speech/score"
	"maille/node/transcripts/transcript"
)

func turn(speaker string, start, end float64) score.Turn {
	return score.Turn{Span: score.Span{Start: start, End: end}, Speaker: speaker}
}

// written returns a meeting whose audio and transcript both start at the Unix epoch.
func written(name string, recordings []recording, segments ...transcript.Segment) *meeting {
	return &meeting{
		dir: name, plan: plan{Language: "fr", Recordings: recordings},
		document: &transcript.Document{Started: time.UnixMilli(0), Language: "fr", Segments: segments},
	}
}

func expectError(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: error %v, want %q", name, err, want)
	}
}

func TestTimesAllowForTheMicrophonesLag(t *testing.T) {
	m := written("", nil)
	m.document.Started, m.Started = time.UnixMilli(8000), 10000
	m.Lags = []struct{ At, Lag float64 }{{12000, 0}, {14000, 500}, {20000, 2000}}
	if got, want := m.span(transcript.Segment{Start: 5, End: 7}), (score.Span{Start: 3, End: 4.5}); got != want {
		t.Errorf("the segment is at %v, want %v", got, want)
	}
}

func TestWordErrorTargets(t *testing.T) {
	const said = "le conseil vote le budget demain"
	run := func(subtitles, stored string) *meeting {
		recordings := []recording{{Name: "a", Text: said}, {Name: "b"}}
		m := written("", recordings, transcript.Segment{Text: stored + " et après"})
		m.Words = []shownWord{{Word: subtitles}}
		return m
	}
	out, baseline := t.TempDir(), run(said, "le conseil vote")
	baseline.dir = filepath.Join(out, "subtitles", "meeting")
	if err := os.MkdirAll(baseline.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for file, value := range map[string]any{
		planFile: baseline.plan, observationFile: baseline.observation, transcriptFile: baseline.document,
	} {
		if err := writeJSON(baseline.path(file), value); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ subtitles, stored, want string }{
		{"le conseil vote le", "le conseil vote le", ""},
		{"le conseil vote", "le conseil vote", "a third fewer than 3"},
		{said, "le conseil vote le budget", "more word errors than the subtitles"},
	} {
		expectError(t, c.stored, reportWordErrors(run(c.subtitles, c.stored), out), c.want)
	}
}

func TestExcerptsAreJoinedThroughSharedSpeakers(t *testing.T) {
	var excerpts []recording
	for _, speakers := range []string{"a", "x", "b", "ab"} {
		r := recording{Name: speakers}
		for speaker := range strings.SplitSeq(speakers, "") {
			r.Turns = append(r.Turns, turn(speaker, 0, 1))
		}
		excerpts = append(excerpts, r)
	}
	groups := withSpeakersInCommon(excerpts)
	if len(groups) != 1 || !slices.EqualFunc(groups[0], []string{"a", "b", "ab"},
		func(r recording, name string) bool { return r.Name == name }) {
		t.Errorf("groups %v, want a, b and ab", groups)
	}
}

func TestSpeakerTargets(t *testing.T) {
	turns := []score.Turn{turn("ann", 0, 5), turn("bob", 5, 10)}
	first, second := recording{Turns: turns, Span: score.Span{End: 10}}, recording{Turns: turns}
	second.Span = score.Span{Start: 10, End: 20}
	segments := func(labels string) (all []transcript.Segment) {
		for i, label := range labels {
			start, speaker := transcript.Seconds(5*i), strings.TrimSpace(string(label))
			all = append(all, transcript.Segment{Start: start, End: start + 5, Speaker: speaker})
		}
		return all
	}
	for _, c := range []struct{ name, single, joined, want string }{
		{"dev00", "21", "1212", ""},
		{"dev00", "  ", "1212", "right voice for 90%"},
		{"dev00", "1 ", "1212", "right voice for 90%"},
		{"tst00", "11", "1212", "right voice for 75%"},
		{"dev00", "12", "1234", "labels do not last"},
	} {
		err := reportSpeakers(options{}, []*meeting{
			written(c.name, []recording{first}, segments(c.single)...),
			written("joined", []recording{first, second}, segments(c.joined)...),
		})
		expectError(t, c.single+" and "+c.joined, err, c.want)
	}
}
