package link

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// A session survives on a path that loses a third of all packets.
func TestHeavyLossDoesNotEndASession(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 50 * ms})
		defer p.stop()
		p.sessions(t)
		p.both(p.a.host, p.b.host, conditions{Delay: 50 * ms, Loss: .3})
		settle(5 * time.Minute)
		if _, downs := p.a.counts(); downs != 0 {
			t.Errorf("session went down %d times in five minutes", downs)
		}
	})
}

// When a bulk transfer on the ordered channels fills the bottleneck queue, media keeps a share of the bandwidth and no
// audio is lost.
func TestBulkTransferDoesNotStarveMedia(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 8, videoPPS: 125, size: 1198, audios: 3, warm: 4 * time.Second, measured: 8 * time.Second}
		started := false
		x := deliver(t, conditions{Delay: 50 * ms, Rate: 20e6, Queue: 500_000}, ld, func(p *pair, at time.Duration) {
			if s := p.a.Session("b"); s != nil && at > 3*time.Second && !started {
				started = true
				for i := range 8 {
					if err := s.Send(fmt.Sprint("bulk", i), make([]byte, 3<<20)); err != nil {
						t.Error(err)
					}
				}
			}
		})
		x.log(t)
		if x.audio.share() < .995 || x.audio.at(.99) > 300*ms {
			t.Errorf("audio %v", &x.audio)
		}
		if x.video.share() < .25 {
			t.Errorf("video %v: starved by the bulk transfer", &x.video)
		}
	})
}

// The link adapts when the bandwidth drops to half the offered rate and later recovers.
func TestBandwidthDropsAndRecovers(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 16, videoPPS: 125, size: 1198, audios: 3, warm: 14 * time.Second, measured: 6 * time.Second}
		fast := conditions{Delay: 50 * ms, Rate: 50e6, Queue: 2_500_000}
		slow := fast
		slow.Rate = 8e6
		worst := time.Duration(0)
		x := deliver(t, fast, ld, func(p *pair, at time.Duration) {
			switch at.Truncate(100 * ms) {
			case 3 * time.Second:
				p.set(p.a.host, p.b.host, slow)
			case 7 * time.Second:
				p.set(p.a.host, p.b.host, fast)
			}
			if at > 5*time.Second && at < 7*time.Second {
				worst = max(worst, p.backlog())
			}
		})
		x.log(t)
		if worst > 150*ms {
			t.Errorf("queue of %v two seconds after the bandwidth dropped", worst)
		}
		if x.video.share() < .9 || x.audio.share() < .999 {
			t.Errorf("seven seconds after the bandwidth recovered: video %v, audio %v", &x.video, &x.audio)
		}
	})
}

// A bottleneck with a very short queue causes loss without added delay. The link must not respond by continually
// increasing its send rate.
func TestShortQueueIsNotFlooded(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 20, videoPPS: 125, size: 1198, audios: 3, warm: 4 * time.Second, measured: 10 * time.Second}
		x := deliver(t, conditions{Delay: 50 * ms, Rate: 10e6, Queue: 25_000}, ld, nil)
		x.log(t)
		if x.audio.share() < .99 {
			t.Errorf("audio %v", &x.audio)
		}
		if lost := float64(x.dropped) / float64(x.dropped+int(x.a.Arrived)); lost > .15 {
			t.Errorf("%.0f%% of what was sent was lost", lost*100)
		}
	})
}
