package compose

import (
	"testing"
	"time"
)

// The encoder effort drops when encoding is slow and rises again when it is fast.
func TestEffort(t *testing.T) {
	e := effort{live: true}
	for _, tc := range []struct {
		needed time.Duration
		step   int
	}{{1900, 1}, {3000, 2}, {5000, 2}, {1000, 2}, {400, 1}, {400, 0}, {400, 0}, {1600, 1}} {
		e.observe(tc.needed*time.Millisecond, 2*time.Second)
		if e.step != tc.step {
			t.Errorf("after %d ms: step %d, want %d", tc.needed, e.step, tc.step)
		}
	}
}
