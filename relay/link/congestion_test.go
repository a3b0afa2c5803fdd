package link

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"maille/bench/fasttest"
	"maille/relay"
	"maille/relay/leaky"
	"maille/relay/wire"
)

// skipIfSlow skips a test that measures a rate over many seconds of media.
func skipIfSlow(t *testing.T) {
	if testing.Short() || raceEnabled {
		t.Skip("slow")
	}
}

var shallowBuffers = map[string]conditions{
	"7 ms at the demand":   {Delay: 30 * ms, Rate: 24e6, Queue: 20_000},
	"6 ms":                 {Delay: 30 * ms, Rate: 15e6, Queue: 12_000},
	"6 ms on a short path": {Delay: 5 * ms, Rate: 15e6, Queue: 12_000},
	"3 ms":                 {Delay: 30 * ms, Rate: 15e6, Queue: 5000},
	"6 ms with jitter":     {Delay: 30 * ms, Jitter: 2 * ms, Rate: 15e6, Queue: 12_000},
	"100 ms":               {Delay: 30 * ms, Rate: 15e6, Queue: 200_000},
}

// cameras is 24 Mbit/s of simulcast video.
var cameras = load{
	videos: 14, videoPPS: 125, size: 1198, audios: 3, simulcast: true, warm: 5 * time.Second,
	measured: 15 * time.Second,
}

// A buffer that is too shallow to add much delay drops under 3% after 5 s, and the link still uses the path.
func TestShallowBufferIsNotOverrun(t *testing.T) {
	skipIfSlow(t)
	for name, c := range fasttest.SampleMap("6 ms", shallowBuffers) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var dropped, delivered, bytes float64
				x := deliver(t, c, cameras, func(p *pair, at time.Duration) {
					if at == cameras.warm || at == cameras.warm+cameras.measured {
						st := p.Stats(p.a.host.ip, p.b.host.ip)
						dropped, delivered = float64(st.Queue)-dropped, float64(st.Delivered)-delivered
						bytes = float64(st.DeliveredBytes) - bytes
					}
				})
				loss, used := dropped/(dropped+delivered), 8*bytes/cameras.measured.Seconds()/c.Rate
				t.Logf("%.2f%% dropped, %.0f%% of the path used, lower encodings %v", 100*loss, 100*used, &x.lower)
				if loss >= .03 || used < .6 || x.lower.share() < .99 || x.audio.share() < .999 {
					t.Errorf("want under 3%% dropped, 60%% used, and the lower encodings and audio (%v)", &x.audio)
				}
			})
		})
	}
}

// Evenly spaced packets all find the buffer equally full, and a token bucket delays none. Only a trial shows that the
// rate causes the loss.
func TestAdaptsToTrafficPolicer(t *testing.T) {
	skipIfSlow(t)
	const rate, burst = 15e6 / 8, 20_000
	for name, c := range fasttest.SampleMap("token bucket", map[string]conditions{
		"token bucket": {Delay: 30 * ms},
		"3 ms buffer":  {Delay: 30 * ms, Rate: 8 * rate, Queue: 5000},
	}) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := meeting
				ld.warm, ld.measured = 5*time.Second, 20*time.Second
				var bucket leaky.Bucket
				var before Stats
				x := deliver(t, c, ld, func(p *pair, at time.Duration) {
					if at == 0 && c.Rate == 0 {
						p.Drop(func(from, _ netip.AddrPort, b []byte) bool {
							return from.Addr().String() == p.a.host.ip &&
								!bucket.Take(float64(len(b)), relay.Now(), rate, burst)
						})
					}
					if at == ld.warm {
						before = p.a.Session("b").Stats()
					}
				})
				lost := float64(x.a.Lost-before.Lost) / float64(x.a.Sent.Datagrams-before.Sent.Datagrams)
				t.Logf("%.2f%% lost, video %v", 100*lost, &x.video)
				// The path has room for 60% of the cameras, and the shedder leaves a fifth of the limit unused.
				if lost >= .03 || x.video.share() < .4 || x.audio.share() < .99 {
					t.Errorf("want under 3%% lost, 40%% of the video, and the audio (%v)", &x.audio)
				}
			})
		})
	}
}

// bulkTransfer sends as much as NewReno allows from west to east, and adds what arrives to got.
func bulkTransfer(t *testing.T, p *pair, got *atomic.Int64) (stop func()) {
	from, to, id := p.host("10.0.0.3"), p.host("10.0.0.4"), newTestCA(t).issue(t, "b")
	client, server := &quic.Transport{Conn: from}, &quic.Transport{Conn: to}
	listener, err := server.Listen(id.ServerTLS("test"), nil)
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		out, err := client.Dial(t.Context(), to.LocalAddr(), id.ClientTLS("b", "test"), nil)
		if err != nil {
			return
		}
		stream, err := out.OpenUniStream()
		for b := make([]byte, 64<<10); err == nil; {
			_, err = stream.Write(b)
		}
	})
	wg.Go(func() {
		in, err := listener.Accept(t.Context())
		if err != nil {
			return
		}
		stream, err := in.AcceptUniStream(t.Context())
		for b, n := make([]byte, 64<<10), 0; err == nil; got.Add(int64(n)) {
			n, err = stream.Read(b)
		}
	})
	return func() {
		_, _ = client.Close(), server.Close()
		wg.Wait()
	}
}

// The link wants more than the whole bottleneck, and has it to itself before the other flow starts.
func TestNewRenoKeepsAQuarter(t *testing.T) {
	skipIfSlow(t)
	for name, c := range fasttest.SampleMap("6 ms", shallowBuffers) {
		if c.Queue < 10*wire.MaxDatagram {
			continue // quic-go overflows it with its own bursts of ten packets
		}
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := cameras
				ld.warm, ld.measured = 10*time.Second, 20*time.Second
				var got atomic.Int64
				var share float64
				var stop func()
				x := deliver(t, c, ld, func(p *pair, at time.Duration) {
					switch {
					case at == 3*time.Second:
						stop = bulkTransfer(t, p, &got)
					case at <= ld.warm:
						got.Store(0)
					case at == ld.warm+ld.measured:
						share = 8 * float64(got.Load()) / ld.measured.Seconds() / c.Rate
						stop()
					}
				})
				own := 8 * float64(x.pathBytes) / x.seconds / c.Rate
				t.Logf("NewReno has %.0f%% of the path and the link %.0f%%; audio %v", 100*share, 100*own, &x.audio)
				if share < .25 || own < .15 || x.audio.share() < .995 {
					t.Error("want 25% for NewReno, 15% for the link, and the audio")
				}
			})
		})
	}
}

// Random loss sets no rate limit, with or without jitter, and even if the video's bursts queue on the path.
func TestRandomLossDoesNotLimitTheRate(t *testing.T) {
	skipIfSlow(t)
	for name, c := range fasttest.SampleMap("5% in bursts, queueing", map[string]conditions{
		"1%":                     {Delay: 50 * ms, Loss: .01},
		"5% with jitter":         {Delay: 50 * ms, Jitter: 3 * ms, Loss: .05},
		"5% in bursts, queueing": {Delay: 50 * ms, Loss: .05, Burst: 2, Rate: 50e6, Queue: 500_000},
	}) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				limit := 0.0
				x := deliver(t, c, meeting, func(p *pair, _ time.Duration) {
					limit = max(limit, p.a.Session("b").sent.RateCap())
				})
				if limit > 0 || x.video.within(inTime) < .995 {
					t.Errorf("limited to %.1f Mbit/s, video %v", limit*8/1e6, &x.video)
				}
			})
		})
	}
}

// Two links share a bottleneck. Neither is starved, and the bottleneck queue stays short.
func TestLinksShareAPath(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("slow")
	}
	if raceEnabled {
		t.Skip("performance test; not useful with the race detector")
	}
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 20 * ms, Rate: 20e6, Queue: 500_000})
		defer p.stop()
		ca := newTestCA(t)
		c := startNode(t, p.network, ca.issue(t, "c"), "c", "10.0.0.3")
		defer c.stop()
		d := startNode(t, p.network, ca.issue(t, "d"), "d", "10.0.0.4")
		defer d.stop()
		c.Peer("d", "10.0.0.4:7883")
		var got [2]atomic.Int64
		stop := make(chan struct{})
		settle(2 * time.Second)
		done := [2]chan struct{}{
			offer(t, p.a, p.b, &got[0], stop), offer(t, c, d, &got[1], stop),
		}
		settle(5 * time.Second)
		before := [2]int64{got[0].Load(), got[1].Load()}
		var queue time.Duration
		for range 100 {
			settle(100 * ms)
			queue += p.backlog() / 100
		}
		rates := [2]float64{float64(got[0].Load()-before[0]) * 8 / 10e6, float64(got[1].Load()-before[1]) * 8 / 10e6}
		close(stop)
		<-done[0]
		<-done[1]
		t.Logf("%.1f and %.1f Mbit/s, queue of %v", rates[0], rates[1], queue)
		// Results vary depending on which link starts first. Over 60 runs, the smaller share was at least 3
		// Mbit/s and the total at least 16.8 Mbit/s.
		if least := min(rates[0], rates[1]); least < .5 || rates[0]+rates[1] < 14 || queue > 100*ms {
			t.Errorf("%.1f and %.1f Mbit/s of 20, queue of %v", rates[0], rates[1], queue)
		}
	})
}
