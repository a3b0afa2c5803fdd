package policy

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

// Voters are spread evenly: a region never has two more voters than another region that still has a non-voting server.
func TestVotersAreSpreadOverRegions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var from []Candidate
		have := map[string]int{}
		for i := range rapid.IntRange(0, 12).Draw(t, "n") {
			v := Candidate{Name: fmt.Sprintf("n%02d", i), Region: rapid.SampledFrom([]string{"p", "l", "m"}).Draw(t, "region"), Votes: rapid.Bool().Draw(t, "votes")}
			from = append(from, v)
			have[v.Region]++
		}
		count := VoterCount(len(from))
		region := map[string]string{}
		for _, v := range from {
			region[v.Name] = v.Region
		}
		got := SpreadVoters(slices.Clone(from), count)
		if len(got) != count || len(slices.Compact(slices.Clone(got))) != len(got) {
			t.Fatalf("%d of %d: %v", len(got), count, got)
		}
		took := map[string]int{}
		for _, n := range got {
			took[region[n]]++
		}
		for a := range have {
			for b := range have {
				if took[a] > took[b]+1 && took[b] < have[b] {
					t.Fatalf("%v of %v", took, have)
				}
			}
		}
	})
}
