package detour

import (
	"cmp"
	"slices"
	"testing"
	"time"
)

const (
	ms        = int64(time.Millisecond)
	roundTrip = 40 * ms
)

var viaC = Route{Via: "c"}

// compare runs one loss comparison between the direct route and viaC, and returns the resulting state. replyAt returns
// when the reply to a ping arrives, or never. As in the Router, a decision follows every ping and every reply.
func compare(replyAt func(route Route, sentAt int64) int64) State {
	return compareOptions([]option{{}, {Route: viaC}}, replyAt)
}

func compareOptions(options []option, replyAt func(route Route, sentAt int64) int64) State {
	type event struct {
		at int64
		do func()
	}
	s := newSelector()
	var events []event
	for sentAt := fastInterval; sentAt <= lossWindow; sentAt += fastInterval {
		for _, o := range options {
			nonce, at := uint64(len(events)), replyAt(o.Route, sentAt)
			events = append(events, event{sentAt, func() { s.history(o.Route, small).add(nonce, sentAt) }})
			if at != never {
				events = append(events, event{at, func() { s.answer(nonce, at) }})
			}
		}
	}
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	for _, e := range events {
		e.do()
		s.decide(e.at, e.at, options)
	}
	return s.State
}

func TestPauseOfPeerIsNotLoss(t *testing.T) {
	const pausedAt, resumedAt = 2100 * ms, 3500 * ms
	for name, directLag := range map[string]func(sentAt int64) int64{
		"the other route's replies are read first": func(int64) int64 { return 1 },
		"the direct route is longer":               func(int64) int64 { return 60 * ms },
		"the replies are reordered":                func(sentAt int64) int64 { return 20*ms - sentAt/200 },
	} {
		got := compare(func(route Route, sentAt int64) int64 {
			at := sentAt + roundTrip
			if sentAt >= pausedAt {
				at = max(at, resumedAt)
			}
			if route.Direct() {
				at += directLag(sentAt)
			}
			return at
		})
		if !got.Direct() {
			t.Errorf("%s: the route changed to %+v", name, got)
		}
	}
}

func TestLossMustBeHeavyOverWholeWindow(t *testing.T) {
	for name, c := range map[string]struct {
		lost func(ping int64) bool
		want State
	}{
		"a third":               {func(ping int64) bool { return ping%3 == 0 }, State{viaC, Lossy}},
		"a quarter":             {func(ping int64) bool { return ping%4 == 0 }, State{viaC, Lossy}},
		"a fifth":               {func(ping int64) bool { return ping%5 == 0 }, State{}},
		"a sixth, at the start": {func(ping int64) bool { return ping%3 == 0 && ping <= 40 }, State{}},
	} {
		got := compare(func(route Route, sentAt int64) int64 {
			if route.Direct() && c.lost(sentAt/fastInterval) {
				return never
			}
			return sentAt + roundTrip
		})
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestCleanestRouteReplacesLossyOne(t *testing.T) {
	otherPort := Route{OtherPort: true}
	for name, c := range map[string]struct {
		otherPortMisses, viaCMisses int64
		want                        Route
	}{
		"both are clean":                 {0, 0, otherPort},
		"one miss is chance":             {1, 0, otherPort},
		"the preferred one loses more":   {3, 0, viaC},
		"both lose as much":              {3, 3, otherPort},
		"only the preferred one is fine": {3, 12, otherPort},
	} {
		misses := map[Route]int64{{}: 18, otherPort: c.otherPortMisses, viaC: c.viaCMisses}
		got := compareOptions([]option{{}, {Route: otherPort}, {Route: viaC}}, func(route Route, sentAt int64) int64 {
			if ping := sentAt / fastInterval; ping%2 == 0 && ping/2 <= misses[route] {
				return never
			}
			return sentAt + roundTrip
		})
		if want := (State{c.want, Lossy}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestOutageOfAllRoutesFavoursNone(t *testing.T) {
	const start, end = 2900 * ms, 3800 * ms
	got := compare(func(route Route, sentAt int64) int64 {
		switch {
		case route == viaC && sentAt == start:
			return end - 2*fastInterval // held up by the outage, so this route's round trip seems long
		case sentAt >= start && sentAt < end:
			return never
		case route == viaC:
			return sentAt + 3*roundTrip
		}
		return sentAt + roundTrip
	})
	if !got.Direct() {
		t.Errorf("the route changed to %+v", got)
	}
}
