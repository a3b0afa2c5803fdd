package leaky

import (
	"slices"
	"testing"
	"time"
)

func TestEvery(t *testing.T) {
	start, l := time.Unix(1787000000, 0), Every(30*time.Second)
	var allowed []time.Duration
	for _, second := range []time.Duration{0, 0, 29, 31, 60, 600, 600} {
		if l.Take(start.Add(second * time.Second)) {
			allowed = append(allowed, second)
		}
	}
	if !slices.Equal(allowed, []time.Duration{0, 31, 600}) {
		t.Errorf("allowed at the seconds %d", allowed)
	}
}

func TestReserve(t *testing.T) {
	now, l := time.Unix(1787000000, 0), Limiter{Rate: 100, Burst: 300}
	reserve := func(n int, want time.Duration) {
		t.Helper()
		if got := l.Reserve(n, now).Round(time.Microsecond); got != want {
			t.Errorf("%d must wait for %v, want %v", n, got, want)
		}
	}
	reserve(300, 0)
	reserve(100, time.Second)
	reserve(200, 3*time.Second)
	l.Cancel(200)
	now = now.Add(time.Second)
	reserve(50, time.Second/2)
}
