package link

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/fault"
	"maille/relay/track"
	"maille/relay/wire"
)

// backlogged is a link whose receiving node takes 100 µs for each packet, so that a burst becomes a backlog.
type backlogged struct {
	b       *Session
	origins []*track.Track

	mu               sync.Mutex // guards the fields below
	seqs             [][]uint16 // by stream
	running, busiest int        // concurrent pushes
}

func runBacklogged(t *testing.T, f func(*backlogged)) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: ms}, func(c *Config) { c.Faults = fault.NewMonitor(slog.New(slog.DiscardHandler)) })
		defer p.stop()
		x := &backlogged{seqs: make([][]uint16, 32)}
		_, x.b = p.sessions(t)
		for i := range x.seqs {
			origin, here := p.track(relay.TrackID(fmt.Sprint("TR_", i)), relay.Video)
			defer origin.Close()
			defer here.Close()
			here.Attach(sinkFunc(func(p *relay.Packet) {
				want := fill(p.Seq, len(p.Payload))
				if !slices.Equal(p.Payload, want.Payload) {
					t.Errorf("packet %d of stream %d is corrupted", p.Seq, i)
				}
				want.Release()
				locked(&x.mu, func() {
					x.seqs[i], x.running = append(x.seqs[i], p.Seq), x.running+1
					x.busiest = max(x.busiest, x.running)
				})
				time.Sleep(100 * time.Microsecond)
				locked(&x.mu, func() { x.running-- })
			}), relay.AllLayers)
			x.b.Pull(TrackRef{ID: here.ID()}, here)
			x.origins = append(x.origins, origin)
		}
		settle(time.Second)
		f(x)
	})
}

// burst sends n packets on each stream. Every third packet is split across two datagrams.
func (x *backlogged) burst(n int) {
	for seq := range n {
		for _, o := range x.origins {
			o.Push(fill(uint16(seq+1), []int{200, 1100, 1400}[seq%3]))
		}
	}
	settle(500 * ms)
}

func TestBacklogIsReceivedConcurrentlyAndInOrder(t *testing.T) {
	runBacklogged(t, func(x *backlogged) {
		x.burst(39)
		x.mu.Lock()
		defer x.mu.Unlock()
		for i, seqs := range x.seqs {
			if len(seqs) != 39 || !slices.IsSorted(seqs) {
				t.Errorf("stream %d received %v", i, seqs)
			}
		}
		if x.busiest != maxReceivers {
			t.Errorf("%d streams were received concurrently", x.busiest)
		}
	})
}

func TestLinkWithoutBacklogUsesOneGoroutine(t *testing.T) {
	runBacklogged(t, func(x *backlogged) {
		x.origins = x.origins[:4]
		x.burst(3)
		x.mu.Lock()
		defer x.mu.Unlock()
		if x.busiest != 1 {
			t.Errorf("%d streams were received concurrently", x.busiest)
		}
	})
}

// The test would deadlock if the round did not finish.
func TestPanicInAReceiverEndsTheSession(t *testing.T) {
	runBacklogged(t, func(x *backlogged) {
		r := receivers{s: x.b, count: 1}
		r.add(nil, new(wire.Frame), 1)
		r.flush()
		r.wait()
		r.stop()
		<-x.b.Done()
	})
}

func TestReceiversAllocateNothing(t *testing.T) {
	s := new(Session)
	s.ctx, s.cancel = context.WithCancelCause(t.Context())
	s.initUnits(nil)
	s.init()
	defer s.wg.Wait()
	defer s.receivers.stop()
	streams := make([]Upstream, 16)
	for i := range streams {
		u := &streams[i]
		u.s, u.handle, u.track = s, uint16(i), track.New("TR", relay.Audio, "")
		defer u.track.Close()
	}
	f := wire.Frame{Payload: make([]byte, 100)}
	round := func() {
		s.receivers.plan(1000)
		f.Seq++
		for i := range streams {
			f.Handle = uint16(i)
			s.receivers.add(&streams[i], &f, 1)
		}
		s.receivers.flush()
	}
	for range 1000 { // fill the ring buffers
		round()
	}
	if n := testing.AllocsPerRun(100, round); n != 0 && !raceEnabled {
		t.Errorf("%v allocations per round", n)
	}
}
