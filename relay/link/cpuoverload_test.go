package link

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
)

// cpuLoad simulates CPU overload by pausing the processes of nodes a and b.
type cpuLoad struct {
	name                        string
	a, b                        bool
	minPause, maxPause, runTime time.Duration
}

var cpuLoads = []cpuLoad{
	{"the sender occasionally", true, false, 50 * ms, 300 * ms, time.Second},
	{"the receiver occasionally", false, true, 50 * ms, 300 * ms, time.Second},
	{"both occasionally", true, true, 50 * ms, 300 * ms, time.Second},
	{"the sender constantly", true, false, 50 * ms, 300 * ms, 5 * ms},
	{"the receiver constantly", false, true, 50 * ms, 300 * ms, 5 * ms},
	{"both constantly", true, true, 50 * ms, 300 * ms, 5 * ms},
}

// raceCPULoad is the only case that runs under the race detector. The other cases exercise the same races and would
// each take half a minute.
const raceCPULoad = "both occasionally"

func (c cpuLoad) start(p *pair) {
	if c.a {
		p.a.host.pause(1, c.minPause, c.maxPause, c.runTime)
	}
	if c.b {
		p.b.host.pause(2, c.minPause, c.maxPause, c.runTime)
	}
}

// CPU overload must not be mistaken for congestion: no layer is shed, no rate limit is set, and the measured RTT is the
// network RTT.
func TestCPUOverloadIsNotCongestion(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range cpuLoads {
		if raceEnabled && c.name != raceCPULoad {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := load{videos: 6, videoPPS: 125, size: 1198, audios: 3, warm: 3 * time.Second, measured: 20 * time.Second}
				started, lowestCap := false, 0.0
				x := deliver(t, conditions{Delay: 10 * ms}, ld, func(p *pair, at time.Duration) {
					if !started && at > 2*time.Second {
						started = true
						c.start(p)
					}
					if cap := p.a.Session("b").sent.RateCap(); cap > 0 && (lowestCap == 0 || cap < lowestCap) {
						lowestCap = cap
					}
				})
				x.log(t)
				if lowestCap > 0 || x.a.Drops["shed"] > 0 {
					t.Errorf("limited to %.2f Mbit/s, %d packets shed", lowestCap*8/1e6, x.a.Drops["shed"])
				}
				if x.video.share() < 1 || x.audio.share() < 1 {
					t.Errorf("video %v, audio %v", &x.video, &x.audio)
				}
				if x.a.RTT != 20*ms {
					t.Errorf("round trip of %v", x.a.RTT)
				}
			})
		})
	}
}

// A bottleneck is detected even under CPU overload: its queue stays short, and no audio is lost. If every report is
// delayed, the link reacts later by the same amount.
func TestBottleneckDetectedUnderCPUOverload(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range cpuLoads {
		if raceEnabled && c.name != raceCPULoad {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := load{videos: 20, videoPPS: 125, size: 1198, audios: 3, warm: 6 * time.Second, measured: 10 * time.Second}
				started := false
				var queue []time.Duration
				x := deliver(t, conditions{Delay: 10 * ms, Rate: 10e6, Queue: 1_000_000}, ld, func(p *pair, at time.Duration) {
					if !started && at > 2*time.Second {
						started = true
						c.start(p)
					}
					if at > ld.warm {
						queue = append(queue, p.backlog())
					}
				})
				slices.Sort(queue)
				x.log(t)
				t.Log("queue", queue[len(queue)/2], queue[len(queue)*95/100], "drops", x.a.Drops, "cap", x.a.Cap*8/1e6)
				limit := 150 * ms
				if c.runTime < c.minPause {
					limit += c.maxPause
				}
				if p95 := queue[len(queue)*95/100]; p95 > limit || x.audio.share() < 1 {
					t.Errorf("queue p95 %v, audio %v", p95, &x.audio)
				}
			})
		})
	}
}

// The link carries 100 Mbit/s even though every reply is delayed by two paused processes.
func TestHighThroughputUnderCPUOverload(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	if raceEnabled {
		t.Skip("the same code runs with less media")
	}
	synctest.Test(t, func(t *testing.T) {
		c := cpuLoad{"both", true, true, 20 * ms, 60 * ms, 5 * ms}
		ld := load{videos: 32, videoPPS: 313, size: 1198, audios: 3, warm: 3 * time.Second, measured: 3 * time.Second}
		started := false
		x := deliver(t, conditions{Delay: ms}, ld, func(p *pair, at time.Duration) {
			if !started && at >= 500*ms {
				started = true
				c.start(p)
			}
		})
		x.log(t)
		if x.video.share() < .99 || x.audio.share() < 1 || x.a.Cap > 0 || x.a.Drops["shed"] > 0 {
			t.Errorf("video %v, audio %v, limited to %.2f Mbit/s, drops %v", &x.video, &x.audio, x.a.Cap*8/1e6, x.a.Drops)
		}
	})
}
