package path

import (
	"testing"
	"time"
)

func TestLimiterPacesAndPaysBack(t *testing.T) {
	var l Limiter
	l.Set(1000, 100, 0)
	l.Take(100, 0)
	if w := l.Wait(0); w < 0 || w > int64(2*ms) {
		t.Errorf("empty: wait %v", time.Duration(w))
	}
	l.Take(150, 0)
	if l.Room(int64(50*ms)) > 0 {
		t.Error("an overdrawn limiter has room too early")
	}
	if room := l.Room(int64(time.Hour)); room != 100 {
		t.Errorf("room for %v bytes, more than the burst", room)
	}
}
