package link

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
)

// When a node fails, its participants rejoin elsewhere, and an idle link opens all their tracks in one burst.
func TestOpeningManyTracksLeavesTheRepairBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 10 * ms})
		defer p.stop()
		a, b := p.sessions(t)
		for i := range 400 {
			origin, here := p.track(relay.TrackID(fmt.Sprint("TR_", i)), relay.Video)
			defer origin.Close()
			defer here.Close()
			here.Attach(sinkFunc(func(*relay.Packet) {}), relay.AllLayers)
			b.Pull(TrackRef{Room: fmt.Sprint("room", i/4), ID: here.ID()}, here)
		}
		settle(300 * ms)
		if st := a.Stats(); len(st.Streams) != 400 || st.Excess != 0 {
			t.Errorf("%d streams are open, and %d requests exceeded the budget", len(st.Streams), st.Excess)
		}
	})
}

// At 20,000 datagrams per second, the receive queue must cover a pause of 150 ms.
func TestReceiveQueueFollowsTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: ms})
		defer p.stop()
		_, b := p.sessions(t)
		origin, here := p.track("TR", relay.Video)
		defer origin.Close()
		defer here.Close()
		here.Attach(sinkFunc(func(*relay.Packet) {}), relay.AllLayers)
		b.Pull(TrackRef{ID: "TR"}, here)
		settle(time.Second)
		seq := uint16(0)
		for range 40 {
			for range 200 {
				seq++
				origin.Push(fill(seq, 1170))
			}
			time.Sleep(10 * ms)
		}
		if n := b.unprocessedLimit(); n < 3000 {
			t.Errorf("the receive queue holds %d datagrams", n)
		}
	})
}

// sendAt makes s measure a send rate, in packets per second, for the given time.
func sendAt(s *Session, rate uint64, d time.Duration) {
	for range d / probeInterval {
		s.counters.sent.packets.Add(rate / uint64(time.Second/probeInterval))
		s.measureRates(s.rates.at + int64(probeInterval))
	}
}

func TestSendQueuesAndBudgetFollowTheRate(t *testing.T) {
	for _, tt := range []struct {
		name                          string
		rate                          uint64
		idle                          time.Duration
		video, audio, repair, lookups int
	}{
		{"quiet", 2500, 0, 2048, 512, 512, 16_000},
		{"busy", 40_000, 0, 10_000, 8000, 2000, 16_000},
		{"1 Gbit/s", 100_000, 0, 25_000, 8192, 5000, 40_000},
		{"no rate exceeds the maximum", 1e9, 0, 32_768, 8192, 8192, 200_000},
		{"quiet again", 100_000, time.Minute, 2048, 512, 512, 16_000},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, outs := queueOf(relay.Video, relay.Audio)
				defer s.queue.release()
				sendAt(s, tt.rate, time.Second)
				sendAt(s, 0, tt.idle)
				p := fill(1, 100)
				defer p.Release()
				for range tt.video + 1 {
					s.queue.push(entry{p: p, out: outs[0]})
					s.queue.push(entry{p: p, out: outs[1]})
					s.queue.push(entry{p: p, out: outs[0], repair: true})
				}
				lookups := 0
				for s.spend(100) {
					lookups += 100
				}
				q := &s.queue
				if q.videoCount != tt.video || q.audio.Len() != tt.audio || q.repair.Len() != tt.repair || lookups != tt.lookups {
					t.Errorf("%d video packets, %d audio packets, %d repairs, %d lookups", q.videoCount, q.audio.Len(), q.repair.Len(), lookups)
				}
			})
		})
	}
}

// A peer that keeps reopening a track earns no more replays than one that keeps it open.
func TestReplayAttemptsAreLimited(t *testing.T) {
	s, allowed := new(Session), 0
	for range 10_000 {
		if s.spendReplayAttempt(1) {
			allowed++
		}
	}
	if allowed != minReplayAttempts {
		t.Errorf("%d attempts were allowed", allowed)
	}
}

func TestBusyLinkReplaysMore(t *testing.T) {
	if new(Session).spendReplay(5<<20, 1) {
		t.Error("an idle link replays 5 MiB in one burst")
	}
	s := new(Session)
	s.counters.sent.bytes.Add(125e6)
	s.measureRates(int64(time.Second))
	if !s.spendReplay(5<<20, int64(2*time.Second)) {
		t.Error("a link at 1 Gbit/s does not replay 5 MiB")
	}
}
