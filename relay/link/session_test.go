package link

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/relay"
	"maille/relay/link/quicio"
)

// A thousand network outages leak no goroutines and no memory.
func TestReconnectsDoNotLeak(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("slow")
	}
	cuts, warm := 1000, 100
	if raceEnabled {
		cuts, warm = 100, 30
	}
	synctest.Test(t, func(t *testing.T) {
		good := conditions{Delay: 5 * ms}
		p := newPair(t, good)
		defer p.stop()
		origin, here := p.track("TR_v", relay.Video)
		received := 0
		here.Attach(sinkFunc(func(*relay.Packet) { received++ }), relay.AllLayers)
		p.b.mu.Lock()
		p.b.onUp = func(s *Session) {
			s.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
			if err := s.Send("roster", []byte("snapshot")); err != nil {
				t.Error(err)
			}
		}
		p.b.mu.Unlock()
		seq, served := uint16(0), 0
		count := func() (goroutines int, bytes uint64) {
			p.a.mu.Lock()
			p.b.mu.Lock()
			for _, n := range []*node{p.a, p.b} { // exclude the test's own bookkeeping
				n.ups, n.downs = nil, nil
				clear(n.messages)
			}
			p.b.mu.Unlock()
			p.a.mu.Unlock()
			settle(15 * time.Second) // QUIC retains state for closed connections for a while
			return runtime.NumGoroutine(), heap()
		}
		var goroutines int
		var bytes uint64
		for i := range cuts {
			if i == warm {
				goroutines, bytes = count()
			}
			p.sessions(t)
			before := received
			for range 5 {
				seq++
				origin.Push(fill(seq, 1000))
				time.Sleep(5 * ms)
			}
			settle(50 * ms)
			if received > before {
				served++
			}
			if i%10 == 0 { // every tenth session times out; the rest are closed directly to save time
				p.both(p.a.host, p.b.host, cut)
				settle(1300 * ms)
				p.both(p.a.host, p.b.host, good)
			} else if s := p.b.Session("a"); s != nil {
				s.end(ErrSilent)
			}
		}
		p.sessions(t)
		after, held := count()
		t.Logf("%d cuts: goroutines %d, then %d; heap %d kB, then %d kB", cuts, goroutines, after, bytes>>10, held>>10)
		if after > goroutines+3 {
			t.Errorf("%d goroutines, %d before", after, goroutines)
		}
		if int64(held)-int64(bytes) > 2<<20 {
			t.Errorf("%d kB more on the heap", (held-bytes)>>10)
		}
		if served < cuts*9/10 {
			t.Errorf("packets came in %d of %d sessions", served, cuts)
		}
		origin.Close()
		here.Close()
	})
}

// End-to-end encrypted payloads cross the link unchanged and in order, whether split or not.
func TestEncryptedPayloadsArriveUnchanged(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []conditions{
		{Delay: 20 * ms}, {Delay: 20 * ms, Loss: .05}, {Delay: 20 * ms, MTU: quicio.MinPacketSize + 28},
	} {
		if raceEnabled && c.Loss == 0 {
			continue
		}
		t.Run(fmt.Sprint(c.Loss, c.MTU), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, c)
				defer p.stop()
				_, sb := p.sessions(t)
				rng := rand.New(rand.NewPCG(1, 2))
				for _, kind := range []relay.Kind{relay.Video, relay.Audio} {
					id := relay.TrackID(kind.String())
					origin, here := p.track(id, kind)
					got := map[uint16][]byte{}
					here.Attach(sinkFunc(func(p *relay.Packet) {
						got[p.Seq] = slices.Clone(p.Payload)
					}), relay.AllLayers)
					sb.Pull(TrackRef{Room: "r", ID: id}, here)
					settle(5 * time.Second)
					want := map[uint16][]byte{}
					for seq := uint16(1); seq <= 400; seq++ {
						pk := relay.NewPacket()
						pk.Seq, pk.SSRC, pk.Arrived = seq, 7, relay.Now()
						pk.Keyframe, pk.FrameStart, pk.Marker = rng.IntN(9) == 0, rng.IntN(2) == 0, rng.IntN(2) == 0
						size := []int{0, 1, 20, 580, 999, 1100, 1160, 1163, 1186, 1187, 1188, 1200, 1330}[rng.IntN(13)]
						pk.Payload = pk.Buffer()[:size]
						for i := range pk.Payload {
							pk.Payload[i] = byte(rng.Uint32())
						}
						if seq%50 == 0 {
							clear(pk.Payload) // an all-zero payload could be mistaken for padding
						}
						want[seq] = slices.Clone(pk.Payload)
						origin.Push(pk)
						time.Sleep(5 * ms)
					}
					settle(time.Second)
					if len(got) < 395 || c.Loss == 0 && len(got) != 400 {
						t.Errorf("%v: %d of 400 came", kind, len(got))
					}
					for seq, b := range got {
						if !slices.Equal(b, want[seq]) {
							t.Errorf("%v %d: %d bytes differ from %d", kind, seq, len(b), len(want[seq]))
						}
					}
					origin.Close()
					here.Close()
				}
			})
		})
	}
}

// If a peer reads none of its many channels, Send refuses messages before their combined queues use too much memory.
func TestTotalChannelBytesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		s.r.connect()
		settle(100 * ms)
		sa := s.m.Session("a")
		msg := make([]byte, maxMessage)
		var err error
		for i := 0; i < 100 && err == nil; i++ {
			err = sa.Send(fmt.Sprint("channel ", i), msg)
			sa.channels.mu.Lock()
			if sa.channels.bytes > channelsBytes {
				t.Errorf("%d bytes held", sa.channels.bytes)
			}
			sa.channels.mu.Unlock()
		}
		if !errors.Is(err, ErrFull) {
			t.Error(err)
		}
		s.stop()
	})
}
