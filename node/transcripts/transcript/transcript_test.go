package transcript

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"maille/node/document"
	transcribepb "maille/proto/transcribe"
)

const transcribed = transcribepb.Utterance_TRANSCRIBED

var (
	header     = &transcribepb.Header{Id: "TX_1", Room: "standup"}
	recordings = []Recording{
		{ID: "EG_track", Start: time.UnixMilli(0), Partial: true},
		{ID: "EG_short", Start: time.UnixMilli(0), Duration: 3 * time.Second},
		{ID: "EG_room", Start: time.UnixMilli(10_000)},
	}
	meeting = []*transcribepb.Utterance{
		{Id: "gap", Identity: "bob", StartMs: 3_700_000, EndMs: 3_700_000},
		{Id: "cough", State: transcribed},
		{Id: "early", State: transcribed, Identity: "ann", Name: "Ann", Language: "en", StartMs: 1000, EndMs: 2000, Turns: []*transcribepb.Turn{
			{StartMs: 1000, EndMs: 2000, Text: "OK"},
		}},
		{Id: "shared", State: transcribed, Identity: "hall", Name: "Salle", Language: "fr", StartMs: 9500, EndMs: 14_000, Turns: []*transcribepb.Turn{
			{StartMs: 9500, EndMs: 11_250, Speaker: "A", Text: "Bonjour"}, {StartMs: 12_001, EndMs: 14_000, Speaker: "B", Text: "Salut"},
		}},
	}
)

func TestFormats(t *testing.T) {
	d := New(header, meeting, recordings)
	want := `WEBVTT

00:00:00.000 --> 00:00:01.250
<v Salle (A)>Salle (A): Bonjour

00:00:02.001 --> 00:00:04.000
<v Salle (B)>Salle (B): Salut

01:01:30.000 --> 01:01:31.000
<v bob>bob: (passage non transcrit)
# Transcription – Budget

**Participants :** Ann, Salle, bob

> Transcription automatique, qui peut contenir des erreurs.

**Ann** (-00:00:09) : OK

**Salle (A)** (00:00:00) : Bonjour

**Salle (B)** (00:00:02) : Salut

**bob** (01:01:30) : *(passage non transcrit)*
`
	got := string(d.WebVTT()) + string(d.Layout(document.Meeting{Title: "Budget"}).Markdown())
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestTextStaysText(t *testing.T) {
	const markup = "<b>[x](y)\n\n00:00.000 --> 00:09.000\n# Title"
	d := &Document{Room: markup, Segments: []Segment{{Name: markup, Speaker: markup, Text: markup}}}
	if vtt := string(d.WebVTT()); strings.Count(vtt, "<") != 2 || strings.Count(vtt, "-->") != 2 || strings.Count(vtt, "\n\n") != 2 {
		t.Error(vtt)
	}
	if md := string(d.Layout(document.Meeting{Title: markup}).Markdown()); strings.Contains(md, "<b>") ||
		strings.Contains(md, "[x]") || strings.Contains(md, "\n#") {
		t.Error(md)
	}
}

func TestCorrections(t *testing.T) {
	d := New(header, meeting, recordings)
	if d.Correct([]Correction{{0, "Ann", "Changed"}, {9, "Ann", "Beyond"}}) == nil || d.Segments[0].Text != "OK" {
		t.Error("an invalid correction was applied in part")
	}
	err := d.Correct([]Correction{{0, "Ann", " "}, {1, "Lise", "Bon\njour"}, {3, "bob", "Oui"}})
	var got []string
	for _, s := range d.Segments {
		got = append(got, s.Label()+": "+d.wording().textOf(s))
	}
	if want := "Lise: Bon jour|Salle (B): Salut|bob: Oui"; strings.Join(got, "|") != want {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestStoredDocumentCanBeExtended(t *testing.T) {
	written := New(header, meeting, recordings)
	stored, err := Parse(written.JSON())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(written, New(header, stored.Utterances(), recordings)); diff != "" {
		t.Error(diff)
	}
	for u, want := range map[*transcribepb.Utterance]bool{
		{Id: "cough"}: true, {Id: "gap"}: true, {Id: "shared", State: transcribed}: true, {Id: "gap", State: transcribed}: false, {Id: "new"}: false,
	} {
		if stored.Contains([]*transcribepb.Utterance{u}) != want {
			t.Errorf("%v: want %v", u, want)
		}
	}
}

func TestCuesAreShort(t *testing.T) {
	for _, text := range []string{"Oui.", strings.Repeat("Où est passé le budget ? ", 9), strings.Repeat("会议", 60)} {
		var shown string
		var end Seconds
		for _, c := range (Segment{Name: "Ann", End: 15}).cues(text) {
			lines := strings.Split(c.text, "\n")
			bad := slices.ContainsFunc(lines, func(l string) bool { return len([]rune(l)) > 42 || l[0] == '?' })
			if bad || len(lines) > 2 || (c.end-c.start).milliseconds() > 7000 || c.start < end {
				t.Errorf("%+v", c)
			}
			shown, end = shown+strings.Join(strings.Fields(c.text), ""), c.end
		}
		if shown != "Ann:"+strings.ReplaceAll(text, " ", "") {
			t.Errorf("%q became %q", text, shown)
		}
	}
}

func TestOnlySharedMicrophonesHaveLabels(t *testing.T) {
	var segments []Segment
	for turn := range strings.FieldsSeq("hall:a/1 ann:b/1 hall:a/2 hall: hall:a/1 ann:c/1 hall:d/1") {
		identity, voice, _ := strings.Cut(turn, ":")
		segments = append(segments, Segment{Identity: identity, Voice: voice})
	}
	numberVoices(segments)
	for i, want := range []string{"1", "", "2", "", "1", "", "3"} {
		if segments[i].Speaker != want {
			t.Errorf("%+v, want %q", segments[i], want)
		}
	}
}
