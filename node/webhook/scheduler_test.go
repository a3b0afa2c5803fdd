package webhook

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

func pending(target, room string, at int64) *Event {
	return &Event{Target: target, Room: room, Id: fmt.Sprint("EV_", at), At: at, Body: []byte("{}")}
}

// enqueue adds an event to a scheduler that acts as the sender for the event's room.
func enqueue(p *scheduler, e *Event, now time.Time) *delivery {
	d := p.add(e, time.Time{}, now)
	p.setActive(d.queue, true)
	return d
}

// exercise adds events from one node and sends them until none are pending. It returns the delivered events by queue.
// Time advances only while no request is in flight.
func exercise(t *rapid.T, answer func(d *delivery, now time.Time) outcome) map[queueKey][]int64 {
	random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)) // rapid is too slow for this many draws
	rooms := rapid.IntRange(1, 40).Draw(t, "rooms")
	targets := []string{"a", "b"}
	p, now := newScheduler(targets), time.Unix(0, 0)
	var running []*delivery
	arrived := make(map[queueKey][]int64)
	added, last := 0, int64(0)
	for step := 1; step < 300 || len(running) > 0 || len(p.byKey) > 0; step++ {
		if step > 200_000 {
			t.Fatalf("%d deliveries are left at %v", len(p.byKey), now)
		}
		for n := random.IntN(5); n > 0 && step < 300; n-- {
			added, last = added+1, max(last+1, now.UnixNano())
			enqueue(p, pending(targets[random.IntN(2)], fmt.Sprint(random.IntN(rooms)), last), now)
		}
		start, again := p.next(now)
		running = append(running, start...)
		slices.SortFunc(running, func(a, b *delivery) int { return cmp.Compare(a.At, b.At) }) // targets come in random map order
		busy, overtaken, queues := make(map[string]int), make(map[string]int), make(map[queueKey]bool)
		for _, d := range running {
			l := queueKey{d.Target, d.Room}
			if busy[d.Target]++; d.overtaken {
				overtaken[d.Target]++
			} else if queues[l] {
				t.Fatal("two requests of one room")
			} else {
				queues[l] = true
			}
			if busy[d.Target] > maxParallel || overtaken[d.Target] > maxOvertaken {
				t.Fatalf("%d requests to a target, %d for overtaken events", busy[d.Target], overtaken[d.Target])
			}
		}
		if len(running) == 0 {
			if again.After(now) {
				now = again
			} else if again.IsZero() && len(p.byKey) > 0 {
				t.Fatal("nothing is sent, and never will be")
			}
			continue
		}
		i := random.IntN(len(running))
		d := running[i]
		running = slices.Delete(running, i, i+1)
		a := answer(d, now)
		if a == accepted {
			l := queueKey{d.Target, d.Room}
			arrived[l] = append(arrived[l], d.At)
		}
		if again := p.attempted(d, a, now, random.Float64()); again == (a == accepted) || d.removed == again {
			t.Fatalf("%v after %v: again %v, removed %v", a, now, again, d.removed)
		}
	}
	for _, order := range arrived {
		added -= len(order)
	}
	if added != 0 || len(p.queues) > 0 || p.waiting+p.held.bytes+p.targets["a"].held.bytes+p.targets["a"].busy+p.targets["a"].busyOvertaken > 0 {
		t.Fatalf("%d lost; left over: %v, %v", added, p.queues, p.held)
	}
	return arrived
}

func inOrder(t *rapid.T, arrived map[queueKey][]int64) {
	for l, order := range arrived {
		if !slices.IsSorted(order) {
			t.Fatalf("%v got %v", l, order)
		}
	}
}

// An event that a target rejects once or twice is still delivered before the later events of its room.
func TestSchedulerKeepsOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		inOrder(t, exercise(t, func(d *delivery, _ time.Time) outcome {
			if d.tries < int(d.At%triesBeforeProbe) {
				return []outcome{failed, unknown}[d.At%2]
			}
			return accepted
		}))
	})
}

// A target that is down receives few requests, and receives all events in order once it recovers.
func TestSchedulerAfterOutage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		back := time.Unix(rapid.Int64Range(1, 1000).Draw(t, "outage"), 0)
		tried, latest := 0, time.Duration(0)
		arrived := exercise(t, func(_ *delivery, now time.Time) outcome {
			if !now.Before(back) {
				return accepted
			}
			tried++
			return failed
		})
		inOrder(t, arrived)
		for _, order := range arrived {
			latest = max(latest, time.Duration(order[len(order)-1]))
		}
		rounds := len(arrived)*(8+int(back.Unix()/30)) + 2*int(latest/expediteInterval+1)
		if limit := (1 + maxProbes) * rounds; tried > limit {
			t.Fatalf("%d attempts for %d rooms in %v s, want at most %d", tried, len(arrived), back.Unix(), limit)
		}
	})
}

// A target rejects some events for ten minutes. The other events arrive within seconds and in order.
func TestSchedulerOvertakesRejectedEvents(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fixedAt := time.Unix(600, 0)
		every := rapid.Int64Range(3, 20).Draw(t, "refused")
		var longest time.Duration
		bad := func(at int64) bool { return at%every == 0 }
		arrived := exercise(t, func(d *delivery, now time.Time) outcome {
			if bad(d.At) && now.Before(fixedAt) {
				return failed
			}
			if !bad(d.At) {
				longest = max(longest, now.Sub(d.at()))
			}
			return accepted
		})
		if longest > 15*time.Second {
			t.Fatalf("an event waited for %v", longest)
		}
		for l, order := range arrived {
			arrived[l] = slices.DeleteFunc(order, bad)
		}
		inOrder(t, arrived)
	})
}

// An event whose subject the target does not know yet is retried for a few seconds. After several consecutive such
// events of one type, further ones are tried only once, until the target accepts one.
func TestSchedulerGivesUpOnUnknown(t *testing.T) {
	p, now := newScheduler([]string{"a"}), time.Unix(1000, 0)
	send := func(a outcome) (tries int) {
		d := enqueue(p, pending("a", "standup", now.UnixNano()), now)
		startedAt := now
		for len(p.byKey) > 0 {
			start, again := p.next(now)
			for _, d := range start {
				p.attempted(d, a, now, 0.5)
			}
			now = later(now, again)
		}
		if now.Sub(startedAt) >= unknownRetryWindow {
			t.Errorf("tried for %v", now.Sub(startedAt))
		}
		now = now.Add(time.Second)
		return d.tries
	}
	for range maxGivenUp {
		if got := send(unknown); got != 4 {
			t.Errorf("%d attempts", got)
		}
	}
	for _, step := range []struct {
		outcome
		want int
	}{{unknown, 1}, {refused, 1}, {unknown, 1}, {accepted, 1}, {unknown, 4}} {
		if got := send(step.outcome); got != step.want {
			t.Errorf("%v: %d attempts, want %d", step.outcome, got, step.want)
		}
	}
}

// A node sends events only for the rooms for which it is the sender.
func TestSchedulerSendsActiveQueuesOnly(t *testing.T) {
	p, now := newScheduler([]string{"a"}), time.Unix(0, 10)
	p.add(pending("a", "standup", 2), time.Time{}, now)
	first := p.add(pending("a", "standup", 1), time.Time{}, now)
	enqueue(p, pending("a", "other", 3), now)
	expect := func(want ...int64) {
		t.Helper()
		var got []int64
		list, _ := p.next(now)
		for _, d := range list {
			got = append(got, d.At)
		}
		if !slices.Equal(got, want) {
			t.Errorf("started %v, want %v", got, want)
		}
	}
	expect(3)
	p.setActive(first.queue, true)
	expect(1)
	p.attempted(first, failed, now, 0)
	p.setActive(first.queue, false)
	now = now.Add(time.Minute)
	expect()
	if p.waiting != 1 {
		t.Errorf("%d wait", p.waiting)
	}
}

// simulate runs a scheduler until the given time. Each request takes 20 ms.
func simulate(p *scheduler, now *time.Time, until time.Time, answer func(*delivery) outcome) {
	for now.Before(until) {
		start, nextAt := p.next(*now)
		if len(start) == 0 {
			*now = earlier(nextAt, until)
			continue
		}
		*now = now.Add(20 * time.Millisecond)
		for _, d := range start {
			p.attempted(d, answer(d), *now, 0.5)
		}
	}
}

// After each room's first attempt, a target that is down receives only one request per second, even with thousands of
// rooms. Each room's events stay in order.
func TestSchedulerSparesTargetThatIsDown(t *testing.T) {
	for _, failure := range []outcome{unreachable, unavailable} {
		const rooms = 2000
		p, now := newScheduler([]string{"a"}), time.Unix(1, 0)
		for at := range int64(2 * rooms) {
			enqueue(p, pending("a", fmt.Sprint(at%rooms), at), now)
		}
		tried := 0
		simulate(p, &now, time.Unix(600, 0), func(d *delivery) outcome {
			if tried++; d.At >= rooms {
				t.Fatalf("event %d was tried before the first of its room", d.At)
			}
			return failure
		})
		if tried > rooms+600+maxParallel {
			t.Errorf("%d requests in 600 s", tried)
		}
		simulate(p, &now, now.Add(retryBackoff.Max+10*time.Second), func(*delivery) outcome { return accepted })
		if p.waiting > 0 {
			t.Errorf("%d events still wait", p.waiting)
		}
	}
}

// A target that fails for many rooms looks as if it were down. Other rooms are still served promptly.
func TestSchedulerServesHealthyRoomsAmongFailingOnes(t *testing.T) {
	p, now := newScheduler([]string{"a"}), time.Unix(1, 0)
	answer := func(d *delivery) outcome {
		if d.At < 1000 {
			return failed
		}
		return accepted
	}
	for at := range int64(10 * downRooms) {
		enqueue(p, pending("a", fmt.Sprint(at), at), now)
	}
	simulate(p, &now, now.Add(20*time.Second), answer)
	for at := range int64(10) {
		enqueue(p, pending("a", fmt.Sprint("healthy", at), now.UnixNano()+at), now)
	}
	if simulate(p, &now, now.Add(downInterval/2), answer); p.waiting != 10*downRooms {
		t.Errorf("%d events of healthy rooms still wait", p.waiting-10*downRooms)
	}
}

// Finished deliveries leave no state behind, whichever node delivered them.
func TestSchedulerReleasesState(t *testing.T) {
	p, now := newScheduler([]string{"a"}), time.Unix(0, 0)
	for at := range int64(100) {
		own, other := enqueue(p, pending("a", "standup", 2*at), now), p.add(pending("a", "other", 2*at+1), time.Time{}, now)
		p.next(now)
		p.remove(own, now)
		p.attempted(own, accepted, now, 0)
		p.remove(other, now)
	}
	if a := p.targets["a"]; len(p.byKey)+len(p.queues)+p.waiting+p.held.events+len(a.untried)+a.busy+a.held.events+a.held.bytes > 0 {
		t.Errorf("%+v, %+v", p, a)
	}
}

func TestSchedulerLimits(t *testing.T) {
	p, n := newScheduler([]string{"a", "b"}), int64(0)
	fill := func(target string, body []byte, room func() string) (added int) {
		for ; ; added++ {
			n++
			e := pending(target, room(), n)
			if e.Body = body; p.full(e) {
				return added
			}
			p.add(e, time.Time{}, time.Time{})
		}
	}
	one, many := func() string { return "standup" }, func() string { return fmt.Sprint(n % 1000) }
	if got := fill("a", nil, one); got != maxInRoom {
		t.Errorf("%d events of one room wait", got)
	}
	p.held.events += maxWaiting - maxInRoom - 5 // simulate a nearly full node without allocating the events
	if got := fill("a", nil, many); got != 5 {
		t.Errorf("%d more events wait, want 5", got)
	}
	if got := fill("b", nil, many); got != reservedWaiting {
		t.Errorf("the other target has space for %d events", got)
	}
	p = newScheduler([]string{"a"})
	if got := fill("a", make([]byte, 1<<20), many); got != maxBytes>>20-1 {
		t.Errorf("%d events of 1 MiB wait", got)
	}
}
