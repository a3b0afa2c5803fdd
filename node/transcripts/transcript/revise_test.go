package transcript

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

// council has two voices at one microphone, a gap in their utterance, and a remote participant who interrupts.
func council() *Document {
	hall := func(start, end Seconds, speaker, text string) Segment {
		return Segment{
			ID: "u1", Start: start, End: end, Identity: "hall", Name: "Hall", Speaker: speaker, Voice: "VO/" + speaker,
			Language: "en", Text: text,
		}
	}
	return &Document{Segments: []Segment{
		hall(0, 10, "1", "a b"),
		{ID: "u2", Start: 3, End: 4, Identity: "ann", Name: "Ann", Text: "c"},
		hall(10, 12, "2", "d"),
		{ID: "u1", Start: 12, End: 14, Identity: "hall", Name: "Hall", Missing: true},
		hall(14, 16, "1", "e"),
	}}
}

func outline(d *Document) string {
	var lines []string
	for _, s := range d.Segments {
		if s.Missing {
			s.Text = "?"
		}
		lines = append(lines, fmt.Sprintf("%g-%g %s: %s", s.Start, s.End, s.Label(), s.Text))
	}
	return strings.Join(lines, "|")
}

func changeOf(index int, name, text string, end Seconds) Change {
	return Change{Correction: Correction{index, name, text}, End: &end}
}

func TestRevisions(t *testing.T) {
	const tail = "10-12 Hall (2): d|12-14 Hall: ?|14-16 Hall (1): e"
	for name, c := range map[string]struct {
		revision       Revision
		want, speakers string
	}{
		"the same name merges two voices": {
			Revision{Renames: []Rename{{"Hall (1)", " Lise\n"}, {"Hall (2)", "Lise"}}},
			"0-10 Lise: a b|3-4 Ann: c|10-12 Lise: d|12-14 Hall: ?|14-16 Lise: e", "Lise Ann Hall",
		},
		"two speakers swap names": {
			Revision{Renames: []Rename{{"Hall (1)", "Ann"}, {"Ann", "Hall (1)"}}},
			"0-10 Ann: a b|3-4 Hall (1): c|10-12 Hall (2): d|12-14 Hall: ?|14-16 Ann: e", "Ann Hall",
		},
		"a passage goes to a numbered voice, which adds no participant": {
			Revision{Changes: []Change{changeOf(1, "Hall (2)", "c", 4)}},
			"0-10 Hall (1): a b|3-4 Hall (2): c|" + tail, "Hall",
		},
		"the second half of a split follows an interruption": {
			Revision{
				Changes:    []Change{changeOf(0, "Hall (1)", "a", 5.0004)},
				Insertions: []Insertion{{Before: 1, Source: new(0), Start: 5.0004, End: 10, Name: "Bob", Text: "b"}},
			},
			"0-5 Hall (1): a|3-4 Ann: c|5-10 Bob: b|" + tail, "Hall Ann Bob",
		},
		"a filled gap is merged": {
			Revision{Changes: []Change{changeOf(2, "Hall (2)", "d x", 14), {Correction{Index: 3}, nil, true}}},
			"0-10 Hall (1): a b|3-4 Ann: c|10-14 Hall (2): d x|14-16 Hall (1): e", "Hall Ann",
		},
		"insertions with one start keep their places, and an empty one is dropped": {
			Revision{Insertions: []Insertion{
				{Before: 0, End: 1, Name: "Ann", Text: "x"},
				{Before: 1, End: 1, Name: "Ann", Text: "y"},
				{Before: 1, End: 1, Name: "Bob", Text: " "},
				{Before: 5, Start: 16, End: 18, Name: "Ann", Text: "z"},
			}},
			"0-1 Ann: x|0-10 Hall (1): a b|0-1 Ann: y|3-4 Ann: c|" + tail + "|16-18 Ann: z", "Ann Hall",
		},
	} {
		d := council()
		if err := d.Revise(c.revision); err != nil || outline(d) != c.want {
			t.Errorf("%s: got %s, %v\nwant %s", name, outline(d), err, c.want)
		}
		if got := strings.Join(d.Speakers(), " "); got != c.speakers {
			t.Errorf("%s: the participants are %s, want %s", name, got, c.speakers)
		}
	}
}

func TestSplitKeepsUtteranceAndVoice(t *testing.T) {
	d := council()
	want := d.Segments[4]
	want.Start, want.Text = 15, "f"
	err := d.Revise(Revision{
		Changes:    []Change{changeOf(4, "Ann", "e", 15)},
		Insertions: []Insertion{{Before: 5, Source: new(4), Start: 15, End: 16, Name: "Hall (1)", Text: "f"}},
	})
	if got := d.Segments[len(d.Segments)-1]; err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestInvalidRevisionChangesNothing(t *testing.T) {
	insertion := func(change func(*Insertion)) Revision {
		in := Insertion{Before: 1, Start: 1, End: 2, Name: "Ann", Text: "x"}
		change(&in)
		return Revision{Insertions: []Insertion{in}}
	}
	longest := Insertion{Name: "Ann", Text: strings.Repeat("<", maxLineSize)} // six bytes each in JSON
	for name, r := range map[string]Revision{
		"unknown speaker":      {Renames: []Rename{{"Hall (3)", "Lise"}}},
		"empty name":           {Renames: []Rename{{"Hall (2)", "\u202e "}}},
		"long name":            {Renames: []Rename{{"Hall (2)", strings.Repeat("é", maxNameSize/2+1)}}},
		"padded name":          {Renames: []Rename{{"Hall (2)", strings.Repeat(" ", 1000) + "Lise"}}},
		"unknown segment":      {Changes: []Change{{Correction{Index: 5}, nil, true}}},
		"end before the start": {Changes: []Change{changeOf(2, "Ann", "d", 9)}},
		"long text":            {Changes: []Change{changeOf(2, "Ann", strings.Repeat("x", maxLineSize+1), 12)}},
		"unknown position":     insertion(func(in *Insertion) { in.Before = 6 }),
		"unknown source":       insertion(func(in *Insertion) { in.Source = new(-1) }),
		"no speaker":           insertion(func(in *Insertion) { in.Name = "" }),
		"before the meeting":   insertion(func(in *Insertion) { in.Start = -1 }),
		"after the meeting":    insertion(func(in *Insertion) { in.End = 1e300 }),
		"too large":            {Insertions: slices.Repeat([]Insertion{longest}, maxRevisedSize/maxLineSize/5)},
	} {
		d := council()
		r.Renames = append(r.Renames, Rename{"Ann", "Anne"})
		if err := d.Revise(r); err == nil || !cmp.Equal(d, council()) {
			t.Errorf("%s: got %.200s, %v", name, outline(d), err)
		}
	}
}

// Whatever a revision contains, it fails without a trace, or leaves an ordered transcript with the expected words.
func TestAnyRevisionKeepsTranscriptValid(t *testing.T) {
	names := rapid.SampledFrom([]string{"Hall (1)", "Hall (2)", "Hall", "Ann", "Lise"})
	texts := rapid.SampledFrom([]string{"", "x", "y z"})
	rapid.Check(t, func(t *rapid.T) {
		d, r := council(), Revision{}
		words := []string{"a b", "c", "d", "", "e"}
		seconds := func(low, high float64) Seconds { return Seconds(rapid.Float64Range(low, high).Draw(t, "time")) }
		for _, from := range rapid.SliceOfN(names, 0, 2).Draw(t, "renamed") {
			r.Renames = append(r.Renames, Rename{from, names.Draw(t, "name")})
		}
		for _, i := range rapid.SliceOfDistinct(rapid.IntRange(0, 4), rapid.ID).Draw(t, "changed") {
			c := changeOf(i, names.Draw(t, "name"), texts.Draw(t, "text"), d.Segments[i].Start+seconds(0, 9))
			words[i], c.Merged = c.Text, rapid.Bool().Draw(t, "merged")
			if c.Merged {
				words[i] = ""
			}
			r.Changes = append(r.Changes, c)
		}
		for _, before := range rapid.SliceOfN(rapid.IntRange(0, 5), 0, 4).Draw(t, "inserted") {
			in := Insertion{Before: before, Start: seconds(0, 20), Name: names.Draw(t, "name")}
			in.End, in.Text = seconds(float64(in.Start)/2, 40), texts.Draw(t, "text")
			r.Insertions, words = append(r.Insertions, in), append(words, in.Text)
		}
		valid := !slices.ContainsFunc(r.Renames, func(r Rename) bool { return r.From == "Lise" }) &&
			!slices.ContainsFunc(r.Insertions, func(in Insertion) bool { return in.End < in.Start })
		err := d.Revise(r)
		if valid != (err == nil) || !valid && !cmp.Equal(d, council()) {
			t.Fatalf("got %s, %v", outline(d), err)
		}
		if !valid {
			return
		}
		var got []string
		for i, s := range d.Segments {
			if s.End < s.Start || i > 0 && s.Start < d.Segments[i-1].Start || s.Missing != (s.Text == "") {
				t.Fatalf("segment %d is invalid in %s", i, outline(d))
			}
			got = append(got, s.Text)
		}
		sorted := func(texts []string) []string {
			return slices.Sorted(slices.Values(strings.Fields(strings.Join(texts, " "))))
		}
		if !slices.Equal(sorted(got), sorted(words)) {
			t.Fatalf("got the words %q, want %q", got, words)
		}
		stored, err := Parse(d.JSON())
		if err != nil || !cmp.Equal(stored, d) || bytes.Count(d.WebVTT(), []byte("-->")) != len(d.Segments) {
			t.Fatalf("the files differ from %s: %v\n%s", outline(d), err, d.WebVTT())
		}
	})
}
