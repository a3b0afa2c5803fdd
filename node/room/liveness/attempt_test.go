package liveness

import (
	"testing"
	"time"
)

// Each character is one second: t is trying, c is connected. In the result, ! marks a change.
func TestAttempt(t *testing.T) {
	for states, want := range map[string]string{
		"ttttcccc":    "........",
		"--------":    "........",
		"tttt-tttt":   ".........",
		"tttttt--tcc": "....!....!.",
		"tc--ttttt":   "........!",
	} {
		var a Attempt
		for i, s := range states {
			if changed := a.Update(time.Unix(int64(i), 0), s == 't', s == 'c'); changed != (want[i] == '!') {
				t.Errorf("%s: changed is %v at second %d", states, changed, i)
			}
		}
	}
}
