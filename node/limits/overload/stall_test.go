package overload

import (
	"testing"
	"time"
)

func TestStallIsHeldAndThenForgotten(t *testing.T) {
	var m StallMeter
	for _, tt := range []struct{ due, now, want int64 }{{100, 101, 1}, {200, 500, 300}, {990, 1000, 300}, {1100, 1102, 2}} {
		if got := m.Add(time.UnixMilli(tt.due), time.UnixMilli(tt.now)).Milliseconds(); got != tt.want {
			t.Errorf("at %d ms: got %d ms, want %d", tt.now, got, tt.want)
		}
	}
}
