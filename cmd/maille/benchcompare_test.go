package main

import (
	"regexp"
	"strings"
	"testing"

	"maille/bench/load/result"
)

func TestComparisonShowsLossOfOneServer(t *testing.T) {
	a := &result.Result{Video: result.Count{Received: 20_000}}
	b := &result.Result{Video: result.Count{Received: 19_000, Lost: 1000}}
	var out strings.Builder
	if err := printRatios(&out, "a", "b", [2][]*result.Result{{a, a}, {a, b}}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`video_loss +0 +0.025 +\+Inf +1.00-\+Inf`, `packets +20000 +19500 `} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("no %q in:\n%s", want, &out)
		}
	}
	if strings.Contains(out.String(), "sound_loss") {
		t.Errorf("neither server lost audio:\n%s", &out)
	}
}
