package clientview

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A node's report stays in effect until the node replaces it or the report expires.
func TestSpeakerReportsMergeAndExpire(t *testing.T) {
	u := NewSpeakers(2 * time.Second)
	start := time.Unix(1, 0)
	for i, step := range []struct {
		after  time.Duration
		node   string // the reporting node; "" for no report
		levels []*livekit.SpeakerInfo
		want   string
	}{
		{0, "paris", []*livekit.SpeakerInfo{level("PA_a", 0.3), level("PA_b", 0.5)}, "PA_b=0.5 PA_a=0.3 "},
		{1, "lyon", []*livekit.SpeakerInfo{level("PA_c", 0.4), {Sid: "PA_d"}}, "PA_b=0.5 PA_c=0.4 PA_a=0.3 "},
		{1, "paris", []*livekit.SpeakerInfo{level("PA_a", 0.3), level("PA_b", 0.6)}, "PA_b=0.6 PA_c=0.4 PA_a=0.3 "},
		{2, "paris", []*livekit.SpeakerInfo{level("PA_b", 0.6)}, "PA_b=0.6 PA_c=0.4 "},
		{3, "", nil, "PA_b=0.6 "}, // lyon's report has expired
		{3, "paris", nil, ""},
	} {
		at := start.Add(step.after * time.Second)
		if step.node != "" {
			u.Update(step.node, &roompb.Levels{Levels: step.levels}, at)
		}
		got := ""
		for _, s := range slices.SortedFunc(maps.Values(u.Now(at)), louder) {
			got += fmt.Sprintf("%s=%g ", s.Sid, s.Level)
		}
		if got != step.want {
			t.Errorf("step %d: %q speak, want %q", i, got, step.want)
		}
	}
}

func level(sid string, l float32) *livekit.SpeakerInfo {
	return &livekit.SpeakerInfo{Sid: sid, Level: l, Active: true}
}

// Speakers with equal levels are sorted the same way on every node.
func TestSpeakerOrderIsDeterministic(t *testing.T) {
	a, b := &livekit.SpeakerInfo{Sid: "PA_a", Level: 0.5}, &livekit.SpeakerInfo{Sid: "PA_b", Level: 0.5}
	if louder(a, b) >= 0 || louder(b, a) <= 0 {
		t.Error("PA_a is not before PA_b")
	}
	if b.Level = 0.6; louder(a, b) <= 0 {
		t.Error("the louder one is not first")
	}
}
