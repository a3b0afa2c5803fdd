package liveness

import (
	"slices"
	"testing"
	"time"
)

// The room's tick interval, and the interval of a client's pings.
const tick, pingInterval = 400 * time.Millisecond, 2 * time.Second

func TestSilence(t *testing.T) {
	const never = time.Hour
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

// timeToMove returns how long after its last packet a client is moved. Until then, it sent a packet every interval.
// The phases delay the room's ticks and the client's pings.
func timeToMove(interval, tickPhase, pingPhase time.Duration) time.Duration {
	const blockedAt = 10 * time.Second
	var s Silence
	start, pingAt := time.Unix(1, 0), pingPhase
	for at := tickPhase; at < 2*blockedAt; at += tick {
		for ; pingAt <= at; pingAt += pingInterval {
			s.Signalled(start.Add(pingAt))
		}
		step := s.Update(start.Add(at), at-min(at, blockedAt).Truncate(interval))
		if step == Move {
			return at - blockedAt
		}
	}
	return time.Hour
}

func TestBlockedMediaIsDetectedAtEveryPhase(t *testing.T) {
	const step, earliest = 10 * time.Millisecond, 2500 * time.Millisecond
	for _, c := range []struct {
		name             string
		interval, latest time.Duration
	}{
		{"speech", 20 * time.Millisecond, 3700 * time.Millisecond},
		{"comfort noise", 400 * time.Millisecond, 3700 * time.Millisecond},
		{"reports only", time.Second, 4400 * time.Millisecond},
	} {
		var times []time.Duration
		for tickPhase := step; tickPhase <= tick; tickPhase += step {
			for pingPhase := step; pingPhase <= pingInterval; pingPhase += step {
				times = append(times, timeToMove(c.interval, tickPhase, pingPhase))
			}
		}
		if first, last := slices.Min(times), slices.Max(times); first < earliest || last > c.latest {
			t.Errorf("%s: moved after %v to %v, want %v to %v", c.name, first, last, earliest, c.latest)
		}
	}
}

func TestStreamThatEndsCostsOneHeartbeat(t *testing.T) {
	const endsAt = 10 * time.Second
	var s Silence
	heartbeats := 0
	for at := tick; at < time.Minute; at += tick {
		now, silent := time.Unix(1, 0).Add(at), max(at-endsAt, 0)%time.Second // reports continue
		step := s.Update(now, silent)
		if step != Wait {
			heartbeats++
		}
		s.Signalled(now)
	}
	if heartbeats != 1 {
		t.Errorf("sent %d heartbeats, want 1", heartbeats)
	}
}
