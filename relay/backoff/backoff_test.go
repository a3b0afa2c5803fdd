package backoff

import (
	"math"
	"testing"
	"time"
)

func TestDelay(t *testing.T) {
	e := Exponential{Initial: time.Second, Max: 5 * time.Second}
	for retries, want := range map[int]time.Duration{-1: 1, 0: 1, 1: 2, 2: 4, 3: 5, 64: 5, math.MaxInt: 5} {
		if got := e.Delay(retries); got != want*time.Second {
			t.Errorf("Delay(%d) = %v, want %d s", retries, got, want)
		}
	}
	if low, high := e.Jittered(2, 0), e.Jittered(2, 1); low != 2*time.Second || high != 4*time.Second {
		t.Errorf("jitter ranges from %v to %v", low, high)
	}
}
