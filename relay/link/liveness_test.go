package link

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/link/path"
	"maille/relay/wire"
)

// dropRandomly drops the given fraction of packets at random, but never more than four in a row in each direction.
func (p *pair) dropRandomly(seed uint64, share float64) {
	rng, row := rand.New(rand.NewPCG(seed, seed)), make(map[netip.AddrPort]int)
	p.Drop(func(from, _ netip.AddrPort, _ []byte) bool {
		if row[from]++; row[from] > 4 || rng.Float64() >= share {
			row[from] = 0
		}
		return row[from] > 0
	})
}

// A node ends the session after one second plus one probe interval of silence, regardless of the RTT.
func TestDownAfterASecondOfSilence(t *testing.T) {
	for _, delay := range []time.Duration{5 * ms, 50 * ms, 150 * ms, 300 * ms} {
		t.Run(fmt.Sprint(delay), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, conditions{Delay: delay})
				defer p.stop()
				sa, sb := p.sessions(t)
				settle(5*time.Second + 30*ms)
				p.both(p.a.host, p.b.host, cut)
				var wg sync.WaitGroup
				for _, s := range []*Session{sa, sb} {
					wg.Go(func() {
						<-s.Done()
						if silent := time.Duration(relay.Now() - s.liveness.lastReceived.Load()); silent < downTimeout || silent > downTimeout+probeInterval+2*ms {
							t.Errorf("%v of silence", silent)
						}
					})
				}
				wg.Wait()
				settle(time.Second)
				for _, n := range []*node{p.a, p.b} {
					n.mu.Lock()
					if len(n.downs) == 0 || !errors.Is(n.downs[0], ErrSilent) {
						t.Errorf("%s: down for %v", n.name, n.downs)
					}
					n.mu.Unlock()
				}
			})
		})
	}
}

// If all probes and their replies are lost, QUIC's own packets still show that the peer is alive. Delay measurements
// and the time are lost too, because they would also show that.
func TestQUICPacketsKeepSessionAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 5 * ms})
		defer p.stop()
		p.sessions(t)
		settle(2 * time.Second)
		probe := len(wire.AppendProbe(nil, wire.TypeProbe, 0)) + path.Overhead
		clock := len(wire.AppendTime(nil, 0)) + path.Overhead
		transit := len(wire.AppendTransit(nil, wire.Transit{})) + path.Overhead
		p.Drop(func(_, _ netip.AddrPort, b []byte) bool {
			return len(b) == probe || len(b) == clock || len(b) >= transit
		})
		settle(10 * time.Second)
		if _, downs := p.a.counts(); downs != 0 {
			t.Errorf("down %d times", downs)
		}
	})
}

// Sessions must survive a high-latency path with 20% loss and outages shorter than a second, under both high and low
// traffic. Loss bursts are capped because such a path would otherwise be silent for a full second every few hours by
// chance. Which packets are lost for a given seed depends on goroutine scheduling.
func TestNoFalseAlarms(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range uint64(3) {
		for _, c := range []conditions{
			{Delay: 150 * ms, Loss: .2},
			{Delay: 150 * ms, Loss: .2, Jitter: 60 * ms},
			{Delay: 300 * ms, Loss: .3},
		} {
			if raceEnabled && seed > 0 {
				continue
			}
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, conditions{Delay: c.Delay})
				defer p.stop()
				p.sessions(t)
				p.dropRandomly(seed+10, c.Loss)
				p.both(p.a.host, p.b.host, conditions{Delay: c.Delay, Jitter: c.Jitter})
				settle(2 * time.Minute)
				if _, downs := p.a.counts(); downs != 0 {
					t.Errorf("seed %d, %v: %d times down in two minutes", seed, c, downs)
				}
			})
		}
	}
	t.Run("with media", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			ld := load{videos: 4, videoPPS: 100, size: 1198, audios: 3, warm: time.Second, measured: 10 * time.Second}
			deliver(t, conditions{Delay: 150 * ms}, ld, func(p *pair, at time.Duration) {
				if at == 0 {
					p.dropRandomly(1, .2)
				}
				if ups, downs := p.a.counts(); ups != 1 || downs != 0 {
					t.Fatalf("%d sessions started and %d ended after %v", ups, downs, at)
				}
			})
		})
	})
	for _, delay := range []time.Duration{5 * ms, 150 * ms} {
		for _, oneWay := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				good := conditions{Delay: delay}
				p := newPair(t, good)
				defer p.stop()
				p.sessions(t)
				for i := range 20 {
					settle(10*time.Second + time.Duration(i)*17*ms)
					p.set(p.a.host, p.b.host, cut)
					if !oneWay {
						p.set(p.b.host, p.a.host, cut)
					}
					settle(950 * ms)
					p.both(p.a.host, p.b.host, good)
				}
				settle(2 * time.Second)
				if _, downs := p.a.counts(); downs != 0 {
					t.Errorf("delay %v, one way %v: cut for less than a second, down %d times of 20", delay, oneWay, downs)
				}
			})
		}
	}
}

// A suspended process receives nothing from its peers, and must not mistake that for the peers being silent.
func TestLocalPauseIsNotPeerSilence(t *testing.T) {
	const now, pause = int64(1e12), int64(3e9)
	for heard, want := range map[int64]int64{now - pause - 1e8: now - 1e8, now - 1e8: now, now + 5: now + 5} {
		s := &Session{}
		s.liveness.lastReceived.Store(heard)
		if s.liveness.ignorePause(pause, now); s.liveness.lastReceived.Load() != want {
			t.Errorf("last packet %v ago; after ignoring the pause, %v ago", now-heard, now-s.liveness.lastReceived.Load())
		}
	}
}
