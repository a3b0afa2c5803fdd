package bwe

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"testing"
	"time"
)

// stalls lists the periods in which a process is paused and neither reads nor sends.
type stalls []span

// at returns the time at which the process handles an event that is due at now.
func (l stalls) at(now int64) int64 {
	i := sort.Search(len(l), func(i int) bool { return l[i].last > now })
	if i < len(l) && l[i].first <= now {
		return l[i].last
	}
	return now
}

// makeStalls returns one stall per interval, starting at from. If random is true, each lasts between minLen and maxLen.
// Otherwise each lasts maxLen.
func makeStalls(rng *rand.Rand, from int64, minLen, maxLen, interval time.Duration, random bool) (l stalls) {
	for at := from; at < from+int64(2*time.Minute); at += int64(interval) {
		long := maxLen
		start := at
		if random {
			long = minLen + rng.N(maxLen-minLen+1)
			start += rng.Int64N(int64(interval-long) + 1)
		}
		start -= start % tickNS
		l = append(l, span{start, start + int64(long.Truncate(time.Millisecond))})
	}
	return l
}

// stallPlan describes a pattern of stalls: which side stalls, for how long, and whether the durations are random.
type stallPlan struct {
	where  string
	length time.Duration
	random bool
}

func (s stallPlan) String() string {
	how := "alike"
	if s.random {
		how = "at random"
	}
	return fmt.Sprintf("%s %v %s", s.where, s.length, how)
}

// plans returns patterns in which the client, the node or both are stalled for a fifth of the time.
func plans() (out []stallPlan) {
	for _, where := range []string{"client", "node", "both"} {
		for _, ms := range []int{20, 50, 100, 200, 400} {
			for _, random := range []bool{false, true} {
				out = append(out, stallPlan{where, time.Duration(ms) * time.Millisecond, random})
			}
		}
	}
	return out
}

// starve applies the stall pattern s to the rest of the simulation.
func (c *client) starve(s stallPlan) {
	interval := max(5*s.length, 150*time.Millisecond)
	if s.where != "node" {
		c.rx = makeStalls(c.rng, c.now, s.length/4, s.length, interval, s.random)
		c.readTime = 300 * time.Microsecond
	}
	if s.where != "client" {
		c.tx = makeStalls(c.rng, c.now, s.length/4, s.length, interval+7*time.Millisecond, s.random)
	}
}

// Stalls are not mistaken for congestion, so the budget stays above the send rate.
func TestStallsDoNotLimitFastPath(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, air := range []time.Duration{0, 20 * time.Millisecond} {
		for _, plan := range plans() {
			t.Run(fmt.Sprintf("%s, airtime %v", plan, air), func(t *testing.T) {
				c := newClient(100 * mbit)
				c.airtime = air
				c.run(10 * time.Second)
				c.starve(plan)
				c.run(15 * time.Second)
				if all := c.ladder[len(c.ladder)-1]; c.floor < all || c.arrived < c.offered {
					t.Errorf("budget down to %.0f kbit/s of %.0f, %.0f bytes of %.0f", c.floor*8/1e3, all*8/1e3, c.arrived, c.offered)
				}
			})
		}
	}
}

// On a bandwidth-limited path, stalls cost only part of the throughput.
func TestStallsWithBottleneck(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for rate, least := range map[float64]float64{.5: .14, 2: .75, 10: 5.5} {
		for _, air := range []time.Duration{0, 20 * time.Millisecond} {
			for _, plan := range plans() {
				t.Run(fmt.Sprintf("%.1f Mbit/s, %s, airtime %v", rate, plan, air), func(t *testing.T) {
					c := newClient(rate * mbit)
					c.airtime = air
					c.run(10 * time.Second)
					c.starve(plan)
					c.check(t, "stalled", 30*time.Second, bounds{atLeast: least * 1e6})
				})
			}
		}
	}
}

// The sender still detects a drop in capacity that occurs during stalls.
func TestStallsDoNotHideBottleneck(t *testing.T) {
	for _, plan := range plans() {
		t.Run(plan.String(), func(t *testing.T) {
			c := newClient(5 * mbit)
			c.run(10 * time.Second)
			c.starve(plan)
			c.run(5 * time.Second)
			c.rate = .5 * mbit
			c.run(3 * time.Second)
			c.check(t, "half a Mbit/s, after 3 s", 10*time.Second, bounds{atLeast: 100e3, atMost: 490e3, queue: 200})
		})
	}
}

// A policer is detected from its packet loss even during stalls.
func TestStallsWithPolicer(t *testing.T) {
	for _, plan := range plans() {
		t.Run(plan.String(), func(t *testing.T) {
			c := newClient(1 * mbit)
			c.buffer = 5000
			c.run(8 * time.Second)
			c.starve(plan)
			c.check(t, "policed", 20*time.Second, bounds{atLeast: 200e3})
		})
	}
}

// Stalls on the peer node do not cap a link below its send rate, even though the peer sends reports while it is still
// reading its backlog.
func TestStallsDoNotCapALink(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, plan := range plans() {
		if plan.where != "client" {
			continue // sender stalls add no delay: datagrams are timestamped on departure
		}
		t.Run(plan.String(), func(t *testing.T) {
			tr := newTrace(1e9, 3e6)
			tr.jitter = 1e6
			tr.readTime = int64(60 * time.Microsecond)
			tr.run(3 * time.Second)
			tr.rx = makeStalls(tr.rng, tr.now, plan.length/4, plan.length, 5*plan.length, plan.random)
			for range 200 {
				tr.run(100 * time.Millisecond)
				if cap := tr.e.Cap(); cap != 0 && cap < tr.offered {
					t.Fatalf("%.1f Mbit/s of %.1f", cap/mbit, tr.offered/mbit)
				}
			}
		})
	}
}

// A probe that causes queueing ends immediately, so that queued video is not sent at the probe rate.
func TestProbePaceEndsWithProbe(t *testing.T) {
	s := NewSender()
	s.estimate.ready, s.estimate.client.overused, s.estimate.cap = true, true, 50_000
	s.probe = probe{active: true, rate: 100_000, until: int64(ProbeFor)}
	if got := s.Pace(1); got != 100_000 {
		t.Errorf("%.0f in the probe", got)
	}
	if got := s.Pace(int64(ProbeFor) + 1); got != 50_000 {
		t.Errorf("%.0f after it, without a report", got)
	}
	s.estimate.queue = 2 * probeQueue
	if got := s.Pace(1); got != 50_000 {
		t.Errorf("%.0f with a queue", got)
	}
}

// arrivals feeds packets to a stallDetector. Each entry is an inter-arrival gap and a delay, both in milliseconds.
func arrivals(s *stallDetector, now *int64, list ...[2]float64) {
	for _, a := range list {
		*now += int64(a[0] * 1e6)
		s.onReceived(*now, a[1]*1e6, 1200)
	}
}

func TestStallIsDistinguishedFromQueue(t *testing.T) {
	calm := [][2]float64{{10, 0}, {10, 1}, {10, 0}, {10, 1}}
	for name, c := range map[string]struct {
		then    [][2]float64
		pace    float64
		excused bool
	}{
		"a stall, one packet read":        {[][2]float64{{110, 100}}, 120_000, true},
		"a stall, half of it read":        {[][2]float64{{110, 100}, {.1, 90}, {.1, 80}, {.1, 70}}, 120_000, true},
		"a stall on top of a queue":       {[][2]float64{{10, 60}, {10, 120}, {10, 122}, {10, 124}, {300, 400}, {.1, 390}}, 120_000, true},
		"a path that became narrow":       {[][2]float64{{30, 20}, {20, 40}, {20, 60}, {20, 80}}, 120_000, false},
		"a path that became very narrow":  {[][2]float64{{60, 40}, {40, 80}, {40, 120}}, 120_000, false},
		"a stall, and then a queue":       {[][2]float64{{110, 100}, {.1, 95}, {20, 110}, {20, 125}}, 120_000, false},
		"a radio that sends now and then": {[][2]float64{{20, 40}, {0, 35}, {0, 30}, {20, 45}, {0, 40}, {0, 35}, {20, 50}, {0, 45}, {0, 40}}, 120_000, false},
		"a gap without a burst after it":  {[][2]float64{{110, 100}, {10, 99}, {10, 98}}, 120_000, false},
	} {
		t.Run(name, func(t *testing.T) {
			var s stallDetector
			now := int64(1e12)
			arrivals(&s, &now, calm...)
			arrivals(&s, &now, c.then...)
			queue, excused := s.filter(now, c.pace, s.delay, 1e6)
			if excused != c.excused || excused && queue != 1e6 || !excused && queue != s.delay {
				t.Errorf("excused %v, queue %.0f ms", excused, queue/1e6)
			}
		})
	}
}

// For a while after a stall, the rate is measured from the start of the stall, because the backlog arrives in a burst.
func TestRateAcrossStall(t *testing.T) {
	var s stallDetector
	now := int64(1e12)
	if _, ok := s.rate(); ok {
		t.Error("got a rate before the first stall")
	}
	arrivals(&s, &now, [2]float64{10, 0}, [2]float64{90, 80}, [2]float64{.1, 70}, [2]float64{9.9, 60})
	if rate, ok := s.rate(); !ok || int(rate) != 36_000 { // three packets in 100 ms
		t.Errorf("%.0f, %v", rate, ok)
	}
	arrivals(&s, &now, [2]float64{100, 0})
	if _, ok := s.rate(); ok {
		t.Error("the rate is still measured from an old stall")
	}
}

// If the receiver's clock jumps backwards, later delays are not ignored.
func TestStallDetectorAfterClockJump(t *testing.T) {
	var s stallDetector
	now := int64(1e12)
	arrivals(&s, &now, [2]float64{10, 0})
	s.onReceived(now+1e12, 1e12, 1200)
	arrivals(&s, &now, [2]float64{10, 0}, [2]float64{60, 40}, [2]float64{40, 80}, [2]float64{40, 120})
	if _, excused := s.filter(now, 120_000, s.delay, 0); excused {
		t.Error("a queue is excused")
	}
}

// On a slow path, a few queued packets are not mistaken for cross traffic.
func TestDrainedSlowPathResetsCuts(t *testing.T) {
	e := Estimator{client: clientState{start: senderStart}, ready: true, limit: queueLimit, capacity: 60_000, queue: 20e6, cuts: yieldAfter}
	if e.decide(0, 0); e.cuts != 0 {
		t.Errorf("%d decreases are remembered", e.cuts)
	}
}

// After a rate decrease, the estimated capacity is limited by the send rate, regardless of the arrival times that the
// client reports. The average receive rate does not exceed the capacity.
func TestCapacityIsLimitedBySendRate(t *testing.T) {
	e := Estimator{client: clientState{start: senderStart, minRate: senderMin, maxRate: senderMax}, ready: true, limit: queueLimit, cap: 100_000, average: 90_000}
	for i := range int64(100) {
		e.pace.add(1e12+i*10e6, 1000)
		e.rate.add(1e12+i*1e6, 1000)
	}
	e.decrease(2e12)
	if e.capacity > steadyGain*100_000*1.01 {
		t.Errorf("%.0f taken for the path of 100,000 sent", e.capacity)
	}
	e.capacity, e.cuts, e.average = 100_000, 0, 1e6
	for i := range int64(100) {
		e.pace.add(2e12+i*10e6, 1000)
		e.rate.add(2e12+i*20e6, 1000)
	}
	if e.decrease(3e12); e.average > e.capacity {
		t.Errorf("%.0f arrive on a path of %.0f", e.average, e.capacity)
	}
}

func TestStallIsIgnoredForLimitedTime(t *testing.T) {
	var s stallDetector
	now := int64(1e12)
	arrivals(&s, &now, [2]float64{10, 0}, [2]float64{110, 100})
	for range 10 {
		if _, excused := s.filter(now, 1, s.delay, 0); !excused {
			t.Fatal("not excused")
		}
		now += maxIgnoreTime / 10
	}
	if _, excused := s.filter(now+1, 1, s.delay, 0); excused {
		t.Error("excused for ever")
	}
}

// A client that fakes stalls gets no higher budget than one that reports zero delay, namely 1.5 times the send rate.
func TestFakedStallsGainNothing(t *testing.T) {
	const sent = 20 * 1200 / .05 // the rate at which client.lie sends
	for name, step := range map[string]time.Duration{"short": 60 * time.Millisecond, "half a second": 500 * time.Millisecond, "long": 3 * time.Second} {
		t.Run(name, func(t *testing.T) {
			c := newClient(5 * mbit)
			for range 20 {
				c.lie(t, time.Second, func(at int64) int64 { return at - at%int64(step) + int64(step) })
				if b := c.s.Budget(c.now); b > max(startupGain*sent*1.05, senderStart) {
					t.Fatalf("budget %.0f kbit/s for %.0f sent", b*8/1e3, sent*8/1e3)
				}
			}
		})
	}
}

// A busy browser delays packets by a few tens of milliseconds. At a low bitrate, that is less than one packet takes.
func TestThinStreamIsLimitedOnlyByAQueue(t *testing.T) {
	for _, tt := range []struct {
		delay   time.Duration
		loss    float64
		limited bool
	}{
		{15 * time.Millisecond, .06, false},
		{45 * time.Millisecond, 0, false},
		{90 * time.Millisecond, 0, true},
	} {
		s := NewSender()
		for i := range int64(100) { // 40 kB/s
			sent, delay := 1e12+i*40e6, int64(20e6)
			if i >= 90 {
				delay += int64(tt.delay)
			}
			s.estimate.Report(sent+delay+40e6, tt.loss, []Sample{
				{Sent: sent, Arrived: sent + delay, Size: 800},
				{Sent: sent + 20e6, Arrived: sent + 20e6 + delay, Size: 800},
			})
		}
		if s.Narrow() != tt.limited {
			t.Errorf("%v of delay at %.0f%% loss: cap of %.0f bytes per second", tt.delay, 100*tt.loss, s.estimate.cap)
		}
	}
}

// At 500 kbit/s, one packet takes as long as a short stall. The rest of its frame is not the burst that follows a
// stall, even if nothing was sent before that frame.
func TestLargeFrameAfterPauseRevealsBottleneck(t *testing.T) {
	const size, packets, perReport, spacing = 1250, 20, 3, 19e6
	for _, pause := range []time.Duration{160 * time.Millisecond, 240 * time.Millisecond, time.Second} {
		s, sent := NewSender(), int64(1e12)
		for range 30 { // 1.25 Mbit/s
			sent += 160e6
			s.estimate.Report(sent, 0, slices.Repeat([]Sample{{Sent: sent, Arrived: sent, Size: size}}, packets))
		}
		sent += int64(pause)
		// The link's token bucket lets the first packets through without delay.
		report := slices.Repeat([]Sample{{Sent: sent, Arrived: sent, Size: size}}, 7)
		arrived := sent + minStall + 1e6
		for i := 0; i < packets && !s.Narrow(); i++ {
			report = append(report, Sample{Sent: sent, Arrived: arrived, Size: size})
			if i%perReport == 0 {
				s.estimate.Report(arrived, 0, report)
				report = nil
			}
			arrived += spacing
		}
		if took := time.Duration(arrived - sent); !s.Narrow() || took > 250*time.Millisecond {
			t.Errorf("pause of %v: congestion detected: %v, after %v", pause, s.Narrow(), took)
		}
	}
}
