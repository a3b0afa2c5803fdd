package transcripts

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"

	transcribepb "maille/proto/transcribe"
)

func testBatch(id string, state transcribepb.Utterance_State, name string) *transcribepb.Batch {
	return &transcribepb.Batch{Header: &transcribepb.Header{Id: "TX_1"}, Utterances: []*transcribepb.Utterance{{Id: id, State: state, Name: name}}}
}

func TestLaterStateWins(t *testing.T) {
	j := newDraft()
	j.Add(testBatch("a", transcribepb.Utterance_STARTED, ""))
	j.Add(testBatch("a", transcribepb.Utterance_TRANSCRIBED, ""))
	changed := j.Add(testBatch("a", transcribepb.Utterance_ENDED, "")) ||
		j.Add(testBatch("a", transcribepb.Utterance_TRANSCRIBED, ""))
	if all := j.Utterances(); changed || len(all) != 1 || all[0].State != transcribepb.Utterance_TRANSCRIBED {
		t.Errorf("changed %v: %v", changed, all)
	}
}

// The latest speech is dropped, although it is in the segments that are merged first.
func TestSizeLimitCutsTheEnd(t *testing.T) {
	d, name := newDraft(), strings.Repeat("x", maxJournalSize/100)
	for i := 150; i > 0; i-- {
		b := testBatch(strconv.Itoa(i), 0, name)
		b.Utterances[0].StartMs = int64(i)
		d.Add(b)
	}
	if all := d.Utterances(); !d.Full() || len(all) != 100 || all[99].Id != "100" {
		t.Errorf("full %t, with %d utterances", d.Full(), len(all))
	}
	if !d.Admits("1") || d.Admits("new") {
		t.Error("only an utterance that has started may get its text")
	}
}

func TestEachSegmentStandsAlone(t *testing.T) {
	var batches []*transcribepb.Batch
	for i := range 100 {
		u := &transcribepb.Utterance{Id: strconv.Itoa(i), Name: strings.Repeat("x", segmentSize/40)}
		batches = append(batches, &transcribepb.Batch{Utterances: []*transcribepb.Utterance{u}})
	}
	w, first := segmenter{writer: "w"}, &transcribepb.Batch{Header: &transcribepb.Header{Id: "TX_1"}}
	stored := make(map[string][]byte)
	for pending := range slices.Chunk(batches, 7) {
		pending = w.next(first, pending) // its write fails
		for pending = w.next(first, pending); w.written < len(w.data); pending = w.next(first, pending) {
			if !bytes.HasPrefix(w.data, stored[w.name()]) {
				t.Fatalf("%s has not only grown", w.name())
			}
			stored[w.name()], w.written = slices.Clone(w.data), len(w.data)
		}
	}
	utterances := 0
	for name, data := range stored {
		d := newDraft()
		d.addSegment(data)
		if utterances += len(d.Utterances()); d.Header().GetId() != "TX_1" {
			t.Errorf("%s has no header", name)
		}
	}
	if len(stored) != 3 || utterances != len(batches) {
		t.Errorf("%d segments with %d utterances", len(stored), utterances)
	}
}

func TestProvisionalTextLastsUntilTheFinalOne(t *testing.T) {
	j := newDraft()
	for _, step := range []struct {
		state      transcribepb.Utterance_State
		text, want string
	}{
		{transcribepb.Utterance_ENDED, "", ""},
		{transcribepb.Utterance_ENDED, "subtitle", "subtitle"},
		{transcribepb.Utterance_ENDED, "", "subtitle"},
		{transcribepb.Utterance_TRANSCRIBED, "final", "final"},
		{transcribepb.Utterance_ENDED, "subtitle", "final"},
	} {
		u := &transcribepb.Utterance{Id: "a", State: step.state}
		if step.text != "" {
			u.Turns = []*transcribepb.Turn{{Text: step.text}}
		}
		j.Add(&transcribepb.Batch{Utterances: []*transcribepb.Utterance{u}})
		var got string
		for _, turn := range j.Utterances()[0].Turns {
			got += turn.Text
		}
		if got != step.want {
			t.Errorf("after %v: got %q", step, got)
		}
	}
}
