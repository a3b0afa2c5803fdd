package work

import (
	"testing"
	"time"
)

func TestClaims(t *testing.T) {
	for _, tc := range []struct {
		a, b Claim
		tie  bool // if false, a beats b
	}{
		{a: Claim{1, "paris", false}, b: Claim{0, "brest", false}},
		{a: Claim{1, "", false}, b: Claim{0, "brest", true}},
		{a: Claim{1, "paris", true}, b: Claim{1, "brest", false}},
		{a: Claim{1, "brest", false}, b: Claim{1, "paris", false}},
		{a: Claim{1, "brest", true}, b: Claim{1, "paris", true}, tie: true},
		{a: Claim{1, "brest", false}, b: Claim{1, "", false}, tie: true},
	} {
		if tc.a.Beats(tc.b) == tc.tie || tc.b.Beats(tc.a) {
			t.Errorf("%+v", tc)
		}
	}
}

func TestWritersAreUniqueAndSortByTerm(t *testing.T) {
	first, again, later := NewWriter(9, "paris"), NewWriter(9, "paris"), NewWriter(10, "brest")
	if term, tag := ParseWriter(first); term != 9 || tag != Tag("paris") || first == again || first >= later {
		t.Errorf("writers %s, %s and %s", first, again, later)
	}
	if term, tag := ParseWriter("002"); term != 2 || tag != "" {
		t.Errorf("a stored name with only a term has term %d and tag %q", term, tag)
	}
}

func TestTakeoverIsDue(t *testing.T) {
	down := time.Unix(1000, 0)
	for _, tc := range []struct {
		name                   string
		node                   string
		written, backoff, want time.Duration // written and want are offsets from the time of the failure
		rank                   int
	}{
		{"first in line", "lyon", -time.Hour, 0, DownDelay, 0},
		{"third in line", "lyon", -time.Hour, 0, DownDelay + 2*Stagger, 2},
		{"released", "", 0, 0, 0, 0},
		{"released, second in line", "", 0, 0, Stagger, 1},
		{"after a failed attempt", "", -time.Second, time.Minute, time.Minute - time.Second, 0},
		{"the writer's clock is ahead", "", time.Hour, time.Minute, time.Minute, 0},
	} {
		o := &turn[int]{found: down}
		o.observe(Orphan[int]{Node: tc.node, Written: down.Add(tc.written), Backoff: tc.backoff}, tc.rank, down)
		if got := o.due(down).Sub(down); got != tc.want {
			t.Errorf("%s: after %v, want %v", tc.name, got, tc.want)
		}
	}
}
