package transcript

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	transcribepb "maille/proto/transcribe"
)

func TestGapsWithinUtterancesSurviveAMerge(t *testing.T) {
	utterance := func(id string, turns ...*transcribepb.Turn) *transcribepb.Utterance {
		return &transcribepb.Utterance{Id: id, State: transcribepb.Utterance_TRANSCRIBED, Identity: "ann", Turns: turns}
	}
	journal := []*transcribepb.Utterance{
		utterance("a", &transcribepb.Turn{EndMs: 1000, Text: "Bon.", Voice: "a/1"},
			&transcribepb.Turn{StartMs: 1000, EndMs: 3000, Text: "[…]", Missing: true}),
		utterance("b", &transcribepb.Turn{StartMs: 4000, EndMs: 6000, Text: "[…]", Missing: true}),
	}
	header := &transcribepb.Header{Id: "TX_1"}
	stored := New(header, journal, nil)
	gap := func(s Segment) bool { return s.Missing && s.Text == "" }
	if s := stored.Segments; len(s) != 3 || gap(s[0]) || !gap(s[1]) || !gap(s[2]) {
		t.Fatalf("got %+v", s)
	}
	if !stored.Contains(journal) {
		t.Error("the journal, with its voice prints, would never be removed")
	}
	journal[0].Turns[0].Voice = "other/1"
	late := utterance("c", &transcribepb.Turn{StartMs: 7000, EndMs: 8000, Text: "Voilà."})
	merged := New(header, stored.Merge(append(journal, late)), nil)
	want := append(slices.Clone(stored.Segments), New(header, []*transcribepb.Utterance{late}, nil).Segments...)
	if diff := cmp.Diff(want, merged.Segments); diff != "" {
		t.Error(diff)
	}
}

// The node has failed between the subtitles and the second pass.
func TestProvisionalTextFillsAGap(t *testing.T) {
	h, ended := new(transcribepb.Header), transcribepb.Utterance_ENDED
	provisional := []*transcribepb.Utterance{{Id: "a", State: ended, Turns: []*transcribepb.Turn{{Text: "Adopté."}}}}
	gap := New(h, []*transcribepb.Utterance{{Id: "a", State: ended}}, nil)
	d := New(h, gap.Merge(provisional), nil)
	if len(d.Segments) != 1 || d.Segments[0].Text != "Adopté." || d.Segments[0].Missing || !d.Contains(provisional) {
		t.Errorf("got %+v", d.Segments)
	}
}
