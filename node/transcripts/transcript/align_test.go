package transcript

import (
	"fmt"
	"slices"
	"testing"

	transcribepb "maille/proto/transcribe"
)

const minuteMs = 60_000

// clockOf returns a clock that is wrong by errorMs and was opened at the true time openedMs. nodes has the errors of
// the nodes' own clocks.
func clockOf(id, node string, errorMs, openedMs int64, witnesses uint32, nodes map[string]int64) *transcribepb.Clock {
	c := &transcribepb.Clock{Id: id, Node: node, OpenedMs: openedMs + errorMs, Witnesses: witnesses}
	c.AheadMs = make(map[string]int64)
	for name, ms := range nodes {
		c.AheadMs[name] = ms - errorMs
	}
	return c
}

func TestAlign(t *testing.T) {
	type nodes = map[string]int64
	const start, spoken, wrong = 10 * minuteMs, 15 * minuteMs, 2 * minuteMs
	first := clockOf("first", "a", 0, start, 3, nodes{"a": 0, "b": wrong, "c": 0})
	for name, others := range map[string][]*transcribepb.Clock{
		"alone after a restart": {clockOf("x", "b", wrong, spoken, 1, nodes{"b": wrong})},
		"two nodes left":        {clockOf("x", "a", wrong, spoken, 2, nodes{"a": 0, "b": wrong})},
		"set at a restart":      {clockOf("x", "b", wrong, spoken, 1, nodes{"a": 0, "b": -wrong})},
		"through a third clock": {
			clockOf("x", "d", wrong, spoken, 1, nodes{"d": wrong}),
			clockOf("y", "c", -wrong, spoken, 2, nodes{"c": 0, "d": wrong}),
		},
	} {
		clocks := append(others, first)
		turns := []*transcribepb.Turn{{EndMs: spoken + wrong}}
		u := &transcribepb.Utterance{Clock: "x", StartMs: spoken + wrong, Turns: turns}
		for _, requested := range []int64{start, start + wrong, start - wrong} {
			got, started := Align([]*transcribepb.Utterance{u}, clocks, Reference(clocks, false), requested)
			if got[0].StartMs != spoken || got[0].Turns[0].EndMs != spoken || started != start {
				t.Errorf("%s: %v in a transcript from %d", name, got, started)
			}
		}
	}
	released := []*transcribepb.Utterance{{StartMs: 5}}
	if got, started := Align(released, []*transcribepb.Clock{first}, first, 1); got[0].StartMs != 5 || started != 1 {
		t.Errorf("an utterance of v1.3.0 became %v in a transcript from %d", got, started)
	}
}

func TestReferenceFollowsARecordingThatTwoNodesStarted(t *testing.T) {
	nodes := map[string]int64{"a": 0, "b": 2 * minuteMs}
	clocks := []*transcribepb.Clock{
		clockOf("alone", "a", 0, 0, 1, nodes),
		clockOf("pair", "b", 2*minuteMs, 1000, 2, nodes),
		clockOf("all", "a", 0, minuteMs, 3, nodes),
	}
	if with, without := Reference(clocks, true).Id, Reference(clocks, false).Id; with != "pair" || without != "all" {
		t.Errorf("%q with a recording, and %q without", with, without)
	}
}

func TestCorrectionsCatchUpWithLateParts(t *testing.T) {
	said := func(id string, atMs int64) *transcribepb.Utterance {
		return &transcribepb.Utterance{
			Id: id, State: transcribepb.Utterance_TRANSCRIBED, Name: "Ann", StartMs: atMs, EndMs: atMs + 500,
			Turns: []*transcribepb.Turn{{StartMs: atMs, EndMs: atMs + 500, Text: id}},
		}
	}
	gap := func(id string, atMs int64) *transcribepb.Utterance {
		return &transcribepb.Utterance{Id: id, Name: "Ann", StartMs: atMs, EndMs: atMs + 500}
	}
	h := &transcribepb.Header{StartedMs: 1000}
	first := New(h, []*transcribepb.Utterance{said("removed", 2000), gap("filled", 3000), gap("open", 4000)}, nil)
	edited, _ := Parse(first.JSON())
	edited.Segments = slices.Delete(edited.Segments, 0, 1)
	edited.Segments[0].Text, edited.Segments[0].Missing = "by the host", false

	late := []*transcribepb.Utterance{said("filled", 3000), said("open", 4000), said("new", 1500)}
	second := New(new(transcribepb.Header), first.Merge(late), nil)
	second.Succeed(first)
	third := New(new(transcribepb.Header), second.Merge(nil), nil) // the node failed before the corrections were stored
	third.Succeed(second)
	if !edited.CatchUp(third) || edited.CatchUp(third) {
		t.Error("the late part must be added exactly once")
	}
	var got []string
	for _, s := range edited.Segments {
		got = append(got, fmt.Sprint(s.Start, " ", s.Text))
	}
	if want := []string{"0.5 new", "2 by the host", "3 open"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
