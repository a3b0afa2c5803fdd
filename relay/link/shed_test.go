package link

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/link/detour"
)

// When the bandwidth drops, upper layers are shed within 200 ms, before the queue overflows and drops packets of all
// layers. Audio is never shed.
func TestShedsWithin200ms(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 10, videoPPS: 150, size: 1198, simulcast: true, audios: 3, warm: 3 * time.Second, measured: 10 * time.Second}
		fast := conditions{Delay: 50 * ms, Rate: 100e6, Queue: 10_000_000}
		slow := fast
		slow.Rate, slow.Queue = 8e6, 1_000_000
		var over, shed, full time.Duration
		x := deliver(t, fast, ld, func(p *pair, at time.Duration) {
			if at.Truncate(20*ms) == 5*time.Second {
				p.set(p.a.host, p.b.host, slow)
			}
			sa := p.a.Session("b")
			if sa == nil || at < 5*time.Second {
				return
			}
			oldest := int64(0)
			sa.queue.mu.Lock()
			for _, r := range sa.queue.active {
				for _, o := range r.active {
					oldest = max(oldest, relay.Now()-o.pending.At(0).at)
				}
			}
			sa.queue.mu.Unlock()
			if over == 0 && oldest > int64(20*ms) {
				over = at
			}
			if shed == 0 && sa.counters.drops[relay.DropShed].Load() > 0 {
				shed = at
			}
			if full == 0 && sa.counters.drops[relay.DropQueueFull].Load() > 0 {
				full = at
			}
		})
		x.log(t)
		t.Logf("packets wait after %v, layers are shed after %v, the queue drops after %v", over, shed, full)
		if over == 0 || shed == 0 || shed-over > 200*ms {
			t.Errorf("packets wait after %v, layers are shed after %v", over, shed)
		}
		if full != 0 && full < shed {
			t.Errorf("the queue overflowed after %v, before any layer was shed", full)
		}
		if x.audio.share() < 1 {
			t.Errorf("audio %v", &x.audio)
		}
	})
}

// At a bottleneck with random loss, video is shed early enough that audio is delivered and the bottleneck queue stays
// short.
func TestShedsUnderLossToo(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		loss, rate float64
		newPort    bool // the link changes its port while the queue is long
	}{
		{0, 10e6, false},
		{.02, 10e6, false},
		{.05, 10e6, false},
		{.05, 5e6, false},
		{.05, 16e6, false},
		{.05, 5e6, true},
	} {
		if raceEnabled && c.rate < 16e6 {
			continue
		}
		t.Run(fmt.Sprintf("%g %% at %g Mbit/s, new port %v", 100*c.loss, c.rate/1e6, c.newPort), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := load{videos: 8, videoPPS: 210, size: 1198, simulcast: true, audios: 3, warm: 5 * time.Second, measured: 12 * time.Second}
				fast := conditions{Delay: 50 * ms, Loss: c.loss}
				slow := fast
				slow.Rate, slow.Queue = c.rate, int(c.rate/8)
				var queues []time.Duration
				var shed, longest time.Duration
				// The queue that builds up before shedding starts must drain first. On the slowest path that takes 1.5 to
				// 2.6 s, depending on goroutine scheduling.
				drain := 2 * time.Second
				if c.rate < 10e6 {
					drain = 3 * time.Second
				}
				x := deliver(t, fast, ld, func(p *pair, at time.Duration) {
					if at.Truncate(20*ms) == 5*time.Second {
						p.set(p.a.host, p.b.host, slow)
					}
					if c.newPort && at.Truncate(20*ms) == 7*time.Second {
						p.a.routeChanged("b", detour.State{Route: detour.Route{OtherPort: true}}, false)
					}
					backlog := p.backlog()
					longest = max(longest, backlog)
					if at >= 5*time.Second+drain {
						queues = append(queues, backlog)
					}
					if sa := p.a.Session("b"); shed == 0 && at > 5*time.Second && sa.counters.drops[relay.DropShed].Load() > 0 {
						shed = at - 5*time.Second
					}
				})
				x.log(t)
				slices.Sort(queues)
				p95 := queues[len(queues)*95/100]
				t.Logf("shed after %v; queue on the path p95 %v from %v on, at most %v", shed, p95, drain, longest)
				if p95 > 150*ms {
					t.Errorf("queue p95 %v", p95)
				}
				if shed == 0 || shed > time.Second {
					t.Errorf("layers are shed after %v", shed)
				}
				if x.audio.share() < .995 {
					t.Errorf("audio %v", &x.audio)
				}
			})
		})
	}
}
