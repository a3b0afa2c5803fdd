package leaky

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

// The amount admitted in any period is at most the bucket size plus the amount that drains in that period.
func TestTakeIsBounded(t *testing.T) {
	const rate, size = 100, 50
	rapid.Check(t, func(t *rapid.T) {
		var b Bucket
		var now int64
		passed := 0.0
		for range rapid.IntRange(1, 100).Draw(t, "steps") {
			now += rapid.Int64Range(0, int64(time.Second)).Draw(t, "later by")
			if n := rapid.Float64Range(0, 60).Draw(t, "amount"); b.Take(n, now, rate, size) {
				passed += n
			}
		}
		if limit := size + rate*time.Duration(now).Seconds(); passed > limit+1e-6 {
			t.Fatalf("%.3f passed in %v, want at most %.3f", passed, time.Duration(now), limit)
		}
	})
}

func TestWaitIsLongEnough(t *testing.T) {
	const rate, size = 1000, 100
	var b Bucket
	b.Add(350, 0, rate)
	wait := b.Wait(0, rate, size)
	if want := 250 * time.Millisecond; wait < want || wait > want+time.Microsecond {
		t.Errorf("Wait() = %v, want %v", wait, want)
	}
	if b.Take(0, int64(wait)-int64(time.Millisecond), rate, size) {
		t.Error("something passes before Wait is over")
	}
	if !b.Take(0, int64(wait), rate, size) {
		t.Error("nothing passes once Wait is over")
	}
}

func TestAddUpTo(t *testing.T) {
	var b Bucket
	b.AddUpTo(120, 100, 0, 10)
	b.AddUpTo(120, 100, 0, 10)
	if got := b.Level(0, 10); got != 120 {
		t.Errorf("level %v, want 120", got)
	}
}

func TestResize(t *testing.T) {
	for _, tc := range []struct{ level, from, to, want float64 }{
		{level: 30, from: 100, to: 200, want: 130}, // 70 remain free
		{level: 90, from: 100, to: 50, want: 40},   // 10 remain free
		{level: 30, from: 100, to: 50, want: 0},    // the free space shrinks from 70 to 50
	} {
		var b Bucket
		b.Add(tc.level, 0, 1)
		b.Resize(tc.from, tc.to)
		if got := b.Level(0, 1); got != tc.want {
			t.Errorf("level %v of %v, after a change to %v: %v, want %v", tc.level, tc.from, tc.to, got, tc.want)
		}
	}
}
