package liveness

import (
	"testing"
	"time"
)

func TestSilence(t *testing.T) {
	const tick, never = 400 * time.Millisecond, time.Hour
	for _, c := range []struct {
		name                       string
		signalledAt, mediaAt, want time.Duration
	}{
		{"only media is blocked", 4 * tick, never, 7 * tick},
		{"the ping comes late", 8 * tick, never, 10 * tick},
		{"the whole network is down", never, never, never},
		{"the whole network comes back", 10 * tick, 12 * tick, never},
		{"a ping from before the silence was noticed", tick, never, never},
	} {
		var s Silence
		moved := never
		for at := tick; at < min(c.mediaAt, 10*time.Second) && moved == never; at += tick {
			now := time.Unix(1, 0).Add(at)
			if s.Update(now, at) == Move {
				moved = at
			}
			if at == c.signalledAt {
				s.Signalled(now)
			}
		}
		if moved != c.want {
			t.Errorf("%s: moved after %v, want %v", c.name, moved, c.want)
		}
	}
}
