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

func waiting(run, target, room string, at int64) *delivery {
	r := record{Target: target, Room: room, ID: fmt.Sprint("EV_", at), At: at, body: []byte("{}")}
	return &delivery{record: r, key: keyOf(run, int(at)), run: run}
}

// exercise adds events from one node and sends them until none are pending. It returns the delivered events by queue.
// Time advances only while no request is in flight.
func exercise(t *rapid.T, answer func(d *delivery, now time.Time) outcome) map[queueKey][]int64 {
	random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)) // rapid is too slow for this many draws
	rooms := rapid.IntRange(1, 40).Draw(t, "rooms")
	targets := []string{"a", "b"}
	p, now := newScheduler("paris/1", targets), time.Unix(0, 0)
	var running []*delivery
	arrived := make(map[queueKey][]int64)
	added, last := 0, int64(0)
	for step := 1; step < 300 || len(running) > 0 || len(p.byKey) > 0; step++ {
		if step > 200_000 {
			t.Fatalf("%d deliveries are left at %v", len(p.byKey), now)
		}
		for n := random.IntN(5); n > 0 && step < 300; n-- {
			added, last = added+1, max(last+1, now.UnixNano())
			p.add(waiting("paris/1", targets[random.IntN(2)], fmt.Sprint(random.IntN(rooms)), last))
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
		if again, ended := p.done(d, a, now, random.Float64()); again == (a == accepted) || ended == again {
			t.Fatalf("%v after %v: again %v, ended %v", a, now, again, ended)
		}
	}
	for _, order := range arrived {
		added -= len(order)
	}
	if added != 0 || len(p.queues) > 0 || len(p.runs) > 0 || p.target["a"].bytes+p.target["b"].bytes+p.target["a"].busy+p.target["a"].busyOvertaken > 0 {
		t.Fatalf("%d lost; left over: %v, %v", added, p.queues, p.runs)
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
	p, now := newScheduler("paris/1", []string{"a"}), time.Unix(1000, 0)
	send := func(a outcome) (tries int) {
		d := waiting("paris/1", "a", "standup", now.UnixNano())
		startedAt := now
		for p.add(d); len(p.byKey) > 0; {
			start, again := p.next(now)
			for _, d := range start {
				p.done(d, a, now, 0.5)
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

// An event waits for an earlier event of the same room that another node is responsible for.
func TestSchedulerWaitsForOtherNodes(t *testing.T) {
	p := newScheduler("paris/1", []string{"a"})
	first := waiting("lyon/1", "a", "standup", 1)
	p.add(waiting("paris/1", "a", "standup", 2))
	p.add(first)
	p.add(waiting("paris/1", "a", "other", 3))
	p.add(waiting("paris/1", "unknown here", "standup", 4))
	now := time.Unix(0, 10)
	started := func() (at []int64) {
		list, _ := p.next(now)
		for _, d := range list {
			at = append(at, d.At)
		}
		return at
	}
	if got := started(); !slices.Equal(got, []int64{3}) {
		t.Errorf("started %v", got)
	}
	p.setRuns(map[string]bool{"paris/1": true, "lyon/1": true})
	if got := started(); !slices.Equal(got, []int64{1}) {
		t.Errorf("started %v after lyon has gone", got)
	}
	p.done(first, failed, now, 0)
	p.setRuns(map[string]bool{"paris/1": true})
	if got := started(); got != nil {
		t.Errorf("started %v after lyon is back", got)
	}
	now = first.expiresAt()
	p.expire(now)
	if got := started(); !slices.Equal(got, []int64{2}) {
		t.Errorf("started %v after the record of lyon has expired", got)
	}
}

// A node running the previous version blocks for an hour on an event that the target rejects. This node then sends the
// events that its own events are waiting behind.
func TestSchedulerUnblocksOtherNodes(t *testing.T) {
	p, now := newScheduler("paris/1", []string{"a"}), time.Unix(0, 10)
	for at, run := range []string{"lyon/1", "lyon/1", "lyon/1", "paris/1", "lyon/1"} {
		p.add(waiting(run, "a", "standup", int64(at)))
	}
	var delivered []int64
	for len(delivered) < 4 && now.Before(time.Unix(60, 0)) {
		start, again := p.next(now)
		for _, d := range start {
			a := accepted
			if d.At == 0 {
				a = failed
			} else {
				delivered = append(delivered, d.At)
			}
			p.done(d, a, now, 0)
		}
		if len(start) == 0 {
			if now = later(now, again); again.IsZero() {
				break
			}
		}
	}
	if !slices.Equal(delivered, []int64{1, 2, 3}) || now.After(time.Unix(0, 0).Add(2*remoteBlockTimeout+time.Second)) {
		t.Errorf("%v after %v", delivered, now.Sub(time.Unix(0, 0)))
	}
}

// Finished deliveries leave no state behind, whichever node delivered them.
func TestSchedulerReleasesState(t *testing.T) {
	p, now := newScheduler("paris/1", []string{"a"}), time.Unix(0, 0)
	for at := range int64(100) {
		own, other := waiting("paris/1", "a", "standup", at), waiting("lyon/1", "a", "other", at)
		p.add(own)
		p.add(other)
		p.next(now)
		p.remove(own, now)
		p.done(own, accepted, now, 0)
		p.remove(other, now)
	}
	if a := p.target["a"]; len(p.byKey)+len(p.queues)+len(p.runs)+len(a.due)+a.busy+a.count+a.bytes > 0 {
		t.Errorf("%+v, %+v", p, a)
	}
}

func TestSchedulerLimits(t *testing.T) {
	p, n := newScheduler("paris/1", []string{"a", "b"}), int64(0)
	fill := func(room func(int64) string) {
		for ; !p.full(queueKey{"a", room(n)}, 2); n++ {
			p.add(waiting("paris/1", "a", room(n), n))
		}
	}
	fill(func(int64) string { return "standup" })
	if n != maxInRoom {
		t.Errorf("%d events of one room wait", n)
	}
	fill(func(n int64) string { return fmt.Sprint(n) })
	if n != maxWaiting {
		t.Errorf("%d events wait", n)
	}
	if p.full(queueKey{"b", "standup"}, 2) {
		t.Error("the other target has no space either")
	}
	if !p.full(queueKey{"b", "standup"}, maxBytes+1) {
		t.Error("the size is not limited")
	}
}
