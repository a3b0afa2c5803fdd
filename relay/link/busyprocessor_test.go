package link

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// busy is how the processes of two nodes are paused.
type busy struct {
	name              string
	a, b              bool
	least, most, runs time.Duration
}

var busyNodes = []busy{
	{"the sender now and then", true, false, 50 * ms, 300 * ms, time.Second},
	{"the receiver now and then", false, true, 50 * ms, 300 * ms, time.Second},
	{"both now and then", true, true, 50 * ms, 300 * ms, time.Second},
	{"the sender all the time", true, false, 50 * ms, 300 * ms, 5 * ms},
	{"the receiver all the time", false, true, 50 * ms, 300 * ms, 5 * ms},
	{"both all the time", true, true, 50 * ms, 300 * ms, 5 * ms},
}

// busyInRace is the only case that runs under the race detector. It covers the races of all,
// and each takes half a minute there.
const busyInRace = "both now and then"

func (c busy) begin(p *pair) {
	if c.a {
		p.a.host.pause(1, c.least, c.most, c.runs)
	}
	if c.b {
		p.b.host.pause(2, c.least, c.most, c.runs)
	}
}

// Busy processors must not be taken for a narrow path: no layer is shed, no rate limited, and
// the measured round trip is that of the path.
func TestBusyProcessorsAreNoCongestion(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range busyNodes {
		if raceEnabled && c.name != busyInRace {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := load{videos: 6, videoPPS: 125, size: 1198, audios: 3, warm: 3 * time.Second, measured: 20 * time.Second}
				begun, least := false, 0.0
				x := deliver(t, conditions{Delay: 10 * ms}, ld, func(p *pair, at time.Duration) {
					if !begun && at > 2*time.Second {
						begun = true
						c.begin(p)
					}
					if cap := p.a.Session("b").sent.RateCap(); cap > 0 && (least == 0 || cap < least) {
						least = cap
					}
				})
				x.log(t)
				if least > 0 || x.a.Drops["shed"] > 0 {
					t.Errorf("limited to %.2f Mbit/s, %d packets shed", least*8/1e6, x.a.Drops["shed"])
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

// A bottleneck is detected although processors are busy: its queue stays short, and no audio is
// lost. If reports are always late, so is the reaction.
func TestBusyProcessorsHideNoBottleneck(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range busyNodes {
		if raceEnabled && c.name != busyInRace {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := load{videos: 20, videoPPS: 125, size: 1198, audios: 3, warm: 6 * time.Second, measured: 10 * time.Second}
				begun := false
				var queue []time.Duration
				x := deliver(t, conditions{Delay: 10 * ms, Rate: 10e6, Queue: 1_000_000}, ld, func(p *pair, at time.Duration) {
					if !begun && at > 2*time.Second {
						begun = true
						c.begin(p)
					}
					if at > ld.warm {
						queue = append(queue, p.backlog())
					}
				})
				slices.Sort(queue)
				x.log(t)
				t.Log("queue", queue[len(queue)/2], queue[len(queue)*95/100], "drops", x.a.Drops, "cap", x.a.Cap*8/1e6)
				most := 150 * ms
				if c.runs < c.least {
					most += c.most
				}
				if p95 := queue[len(queue)*95/100]; p95 > most || x.audio.share() < 1 {
					t.Errorf("queue p95 %v, audio %v", p95, &x.audio)
				}
			})
		})
	}
}

// The link carries 100 Mbit/s although every answer waits for two paused processes.
func TestMuchMediaBetweenBusyProcessors(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	if raceEnabled {
		t.Skip("the same code runs with less media")
	}
	synctest.Test(t, func(t *testing.T) {
		c := busy{"both", true, true, 20 * ms, 60 * ms, 5 * ms}
		ld := load{videos: 32, videoPPS: 313, size: 1198, audios: 3, warm: 3 * time.Second, measured: 3 * time.Second}
		begun := false
		x := deliver(t, conditions{Delay: ms}, ld, func(p *pair, at time.Duration) {
			if !begun && at >= 500*ms {
				begun = true
				c.begin(p)
			}
		})
		x.log(t)
		if x.video.share() < .99 || x.audio.share() < 1 || x.a.Cap > 0 || x.a.Drops["shed"] > 0 {
			t.Errorf("video %v, audio %v, limited to %.2f Mbit/s, drops %v", &x.video, &x.audio, x.a.Cap*8/1e6, x.a.Drops)
		}
	})
}
