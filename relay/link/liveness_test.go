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

// loseSome drops a share of all packets at random, but at most four in a row in each direction.
func (p *pair) loseSome(seed uint64, share float64) {
	rng, row := rand.New(rand.NewPCG(seed, seed)), make(map[netip.AddrPort]int)
	p.Drop(func(from, _ netip.AddrPort, _ []byte) bool {
		if row[from]++; row[from] > 4 || rng.Float64() >= share {
			row[from] = 0
		}
		return row[from] > 0
	})
}

// A node ends the session after a second and a probe interval of silence, whatever the round
// trip is.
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
						if silent := time.Duration(relay.Now() - s.liveness.lastReceived.Load()); silent < downAfter || silent > downAfter+probeEvery+2*ms {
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

// All probes and their answers are lost, and QUIC's own packets show that the peer is alive.
// Direct datagrams, which would show it too, are turned off.
func TestAcknowledgementsAreHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 5 * ms}, inQUIC)
		defer p.stop()
		p.sessions(t)
		settle(2 * time.Second)
		probe := len(wire.AppendProbe(nil, wire.TypeProbe, 0)) + path.Overhead
		p.Drop(func(_, _ netip.AddrPort, b []byte) bool { return len(b) == probe })
		settle(10 * time.Second)
		if _, downs := p.a.counts(); downs != 0 {
			t.Errorf("down %d times", downs)
		}
	})
}

// A long path that loses a fifth of all packets is not taken for down, nor one that is cut for
// less than a second, at high and low traffic. The length of loss bursts is bounded, because by
// chance such a path would be silent for a second every few hours. Which packets a seed loses
// depends on the order of goroutines.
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
				p.loseSome(seed+10, c.Loss)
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
					p.loseSome(1, .2)
				}
				if ups, downs := p.a.counts(); ups != 1 || downs != 0 {
					t.Fatalf("%d sessions began and %d ended after %v", ups, downs, at)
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

// A process that was paused has not heard its peers and must not take that for their silence.
func TestOwnPauseIsNoSilence(t *testing.T) {
	const now, rest = int64(1e12), int64(3e9)
	for heard, want := range map[int64]int64{now - rest - 1e8: now - 1e8, now - 1e8: now, now + 5: now + 5} {
		s := &Session{}
		s.liveness.lastReceived.Store(heard)
		if s.liveness.ignorePause(rest, now); s.liveness.lastReceived.Load() != want {
			t.Errorf("heard %v ago, after a rest %v ago", now-heard, now-s.liveness.lastReceived.Load())
		}
	}
}
