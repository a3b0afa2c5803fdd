package summary

import (
	"strings"
	"testing"

	"maille/node/admin/admintest"
	adminpb "maille/proto/admin"
)

func TestGroupProblems(t *testing.T) {
	down := func(pairs ...string) (out []*adminpb.Problem) {
		for _, pair := range pairs {
			out = append(out, &adminpb.Problem{Kind: LinkDown, Text: pair, Link: strings.Fields(pair)})
		}
		return out
	}
	for _, tt := range []struct {
		problems []*adminpb.Problem
		want     string
	}{
		{down("lyon-1 nice-1", "lyon-1 metz-1"), "lyon-1 nice-1; lyon-1 metz-1"},
		{down("lyon-1 nice-1", "lyon-1 metz-1", "caen-1 lyon-1", "caen-2 paris-1"), "4 links are down, 3 of them to or from lyon-1"},
		{down("lyon-1 nice-1", "lyon-2 metz-1", "caen-1 lyon-3"), "3 links are down, all to or from region lyon"},
		{down("lyon-1 lyon-2", "lyon-3 lyon-4", "lyon-5 lyon-6"), "3 links are down, all within region lyon"},
		{
			[]*adminpb.Problem{{Node: "a", Text: "has no ffmpeg"}, {Text: "other"}, {Node: "b", Text: "has no ffmpeg"}, {Node: "c", Text: "has no ffmpeg"}},
			"3 nodes (a, b, c): has no ffmpeg; other",
		},
	} {
		s := admintest.Cluster(100, 0)
		s.Problems = tt.problems
		var got []string
		for _, p := range GroupProblems(s) {
			got = append(got, p.Text)
		}
		if text := strings.Join(got, "; "); text != tt.want {
			t.Errorf("%q, want %q", text, tt.want)
		}
	}
}
