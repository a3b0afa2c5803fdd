package rights

import (
	"testing"
	"time"

	meetpb "maille/proto/meet"
)

func TestStreamPause(t *testing.T) {
	type decision = meetpb.Decision
	const delay, nowMs = 6 * time.Second, 100_000
	lock := &decision{On: true, Lasting: true, MadeMs: 10_000}
	consent := func(ms int64, closings ...string) *decision {
		return &decision{On: true, MadeMs: ms, Closings: closings}
	}
	paused := StreamState{Closed: true, Paused: true, Wait: delay}
	for name, tt := range map[string]struct {
		lock, removal, consent *decision
		finishedMs             int64
		want                   StreamState
	}{
		"open":          {},
		"locked":        {lock: lock, want: paused},
		"just unlocked": {lock: &decision{MadeMs: 98_000, EarlierMs: []int64{10_000}}, want: StreamState{Wait: 4 * time.Second}},
		"never locked":  {lock: &decision{MadeMs: 98_000}},
		"held":          {removal: &decision{On: true, Waiting: true, MadeMs: 10_000}, want: paused},
		"removed":       {removal: lock},
		"refused":       {removal: &decision{On: true, WasWaiting: true, MadeMs: 10_000}, want: paused},
		"refused before a recess": {
			removal: &decision{On: true, Lasting: true, WasWaiting: true, MadeMs: 10_000}, finishedMs: 20_000,
		},
		"just continued": {lock: lock, consent: consent(99_000, "@10000"), want: StreamState{Closed: true, Wait: 5 * time.Second}},
		"continued, and just unlocked": {
			lock: &decision{MadeMs: 99_000, EarlierMs: []int64{10_000}}, consent: consent(20_000, "@10000"),
		},
		"continued before a recess":        {lock: lock, consent: consent(20_000, "@10000"), finishedMs: 30_000, want: paused},
		"consent by a clock that is ahead": {lock: lock, consent: consent(50_000, "@5000"), want: paused},
	} {
		c, removals := Controls{Lock: tt.lock, FinishedMs: tt.finishedMs}, map[Attendee]*decision{}
		if tt.removal != nil {
			removals["guest-a"] = tt.removal
		}
		if got := c.Stream(c.Closings(removals), tt.consent, delay, time.UnixMilli(nowMs)); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
