package link

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/relay"
	"maille/relay/link/detour"
	"maille/relay/track"
)

// triangle is a pair with a third node, c, in another region. All round trips take 40 ms.
type triangle struct {
	*pair
	c *node
}

var wan = conditions{Delay: 20 * ms}

func newTriangle(t *testing.T, change ...func(*Config)) *triangle {
	n, ca := newNetwork(t, 1), newTestCA(t)
	var all []*node
	for i, name := range []string{"a", "b", "c"} {
		all = append(all, startNode(t, n, ca.issue(t, name), name, "10.0.0."+string(rune('1'+i)), change...))
	}
	for _, from := range all {
		for _, to := range all {
			if from != to {
				n.set(from.host, to.host, wan)
				from.Describe(to.name, detour.Node{Region: "region-" + to.name})
				from.Peer(to.name, to.host.ip+":7883")
			}
		}
	}
	settle(2 * time.Second)
	return &triangle{&pair{n, all[0], all[1]}, all[2]}
}

func (tr *triangle) stop() {
	tr.c.stop()
	tr.pair.stop()
}

// speak sends audio from a to b for a time, and returns the longest gap at b.
func (tr *triangle) speak(t *testing.T) (run func(time.Duration) time.Duration, stop func()) {
	origin, here := tr.track("TR_voice", relay.Audio)
	var mu sync.Mutex
	var last time.Time
	var longest time.Duration
	here.Attach(sinkFunc(func(*relay.Packet) {
		mu.Lock()
		defer mu.Unlock()
		longest, last = max(longest, time.Since(last)), time.Now()
	}), relay.AllLayers)
	tr.b.Session("a").Pull(TrackRef{Room: "r", ID: "TR_voice"}, here)
	seq := uint16(0)
	run = func(d time.Duration) time.Duration {
		locked(&mu, func() { longest, last = 0, time.Now() })
		for range d / (20 * ms) {
			seq++
			origin.Push(fill(seq, 80))
			settle(20 * ms)
		}
		return max(longest, time.Since(last))
	}
	run(time.Second)
	return run, func() {
		for _, each := range []*track.Track{origin, here} {
			each.Close()
		}
	}
}

func TestAudioTakesDetourAndReturns(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	viaC := detour.Route{Via: "c"}
	for name, c := range map[string]struct {
		fault func(*triangle)
		want  detour.Route
	}{
		"cut":              {func(tr *triangle) { tr.both(tr.a.host, tr.b.host, cut) }, viaC},
		"towards listener": {func(tr *triangle) { tr.set(tr.a.host, tr.b.host, cut) }, viaC},
		"towards speaker":  {func(tr *triangle) { tr.set(tr.b.host, tr.a.host, cut) }, viaC},
		"heavy loss": {func(tr *triangle) {
			tr.both(tr.a.host, tr.b.host, conditions{Delay: 20 * ms, Loss: .2})
		}, viaC},
		"one flow": {func(tr *triangle) {
			tr.Drop(func(from, to netip.AddrPort, _ []byte) bool {
				third := from.Addr().String() == tr.c.host.ip || to.Addr().String() == tr.c.host.ip
				return !third && from.Port() == 7883 && to.Port() == 7883
			})
		}, detour.Route{OtherPort: true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tr := newTriangle(t)
				defer tr.stop()
				run, stop := tr.speak(t)
				defer stop()
				c.fault(tr)
				gap := run(12 * time.Second)
				t.Logf("gap of %v", gap)
				if got := tr.a.Route("b"); gap > 700*ms || got.Route != c.want {
					t.Errorf("gap of %v, then route %+v", gap, got)
				}
				tr.Drop(nil)
				tr.both(tr.a.host, tr.b.host, wan)
				if gap := run(15 * time.Second); gap > 60*ms || !tr.a.Route("b").Direct() || !tr.b.Route("a").Direct() {
					t.Errorf("after the repair: gap of %v, route %+v", gap, tr.a.Route("b"))
				}
				if _, downs := tr.a.counts(); downs != 0 {
					t.Errorf("%d sessions ended", downs)
				}
			})
		})
	}
}

func TestFlappingPathIsLeftUntilStable(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		tr := newTriangle(t)
		defer tr.stop()
		run, stop := tr.speak(t)
		defer stop()
		gaps := 0
		for range 6 {
			tr.both(tr.a.host, tr.b.host, cut)
			if run(2*time.Second) > 100*ms {
				gaps++
			}
			tr.both(tr.a.host, tr.b.host, wan)
			run(14 * time.Second)
		}
		if got := tr.a.Route("b"); gaps != 2 || got.Cause != detour.Unstable {
			t.Errorf("%d of 6 outages were heard; route %+v", gaps, got)
		}
		if run(10 * time.Second); !tr.a.Route("b").Direct() {
			t.Error("the stable path is not used")
		}
	})
}

func TestModerateLossAndPausesKeepDirectRoute(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		tr := newTriangle(t, func(c *Config) {
			c.Rerouted = func(s *Session) { t.Errorf("%s changed its route to %s", c.Self, s.Peer()) }
		})
		defer tr.stop()
		run, stop := tr.speak(t)
		defer stop()
		tr.both(tr.a.host, tr.b.host, conditions{Delay: 20 * ms, Loss: .03})
		for range 6 {
			tr.Freeze(tr.b.host.ip, 700*ms)
			run(10 * time.Second)
		}
	})
}

func TestLinkOpensThroughThirdNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		accepted := make(chan net.Conn, 1)
		tr := newTriangle(t, func(c *Config) { c.Tunnel = func(conn net.Conn) { accepted <- conn } })
		defer tr.stop()
		tr.both(tr.a.host, tr.b.host, cut)
		tr.a.Session("b").GiveUp()
		tr.b.Session("a").GiveUp()
		settle(3 * time.Second)
		s := tr.b.Session("a")
		if s == nil || tr.c.Forwarded() == 0 {
			t.Fatalf("no session; c forwarded %d bytes", tr.c.Forwarded())
		}
		conn, err := s.Tunnel(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_, _ = conn.Write([]byte("hello"))
		got := make([]byte, 5)
		if _, err := io.ReadFull(<-accepted, got); string(got) != "hello" {
			t.Errorf("the tunnel carried %q: %v", got, err)
		}
	})
}

// A session that has carried a restricted room must end before any of its packets passes through another region.
func TestTransitRespectsRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := newTriangle(t)
		defer tr.stop()
		ours, all := []string{"region-a", "region-b"}, []string{"region-a", "region-b", "region-c"}
		if !tr.a.Admit("b", ours) {
			t.Fatal("the direct route is not admitted")
		}
		old := tr.a.Session("b")
		tr.Drop(func(from, to netip.AddrPort, b []byte) bool {
			const pingSize = 14
			viaC := from.Addr().String() == tr.a.host.ip && to.Addr().String() == tr.c.host.ip && b[0] == 1
			if viaC && len(b) > pingSize && old.ctx.Err() == nil {
				t.Error("a packet of the restricted session went to c")
			}
			return false
		})
		tr.both(tr.a.host, tr.b.host, cut)
		settle(1500 * ms)
		if s := tr.a.Session("b"); s == nil || s == old || !errors.Is(tr.a.downs[0], ErrRegions) {
			t.Fatalf("no new session; the old one ended with %v", tr.a.downs)
		}
		if tr.a.Admit("b", ours) || !tr.a.Admit("b", all) || !tr.a.Admit("b", nil) {
			t.Error("Admit does not follow the region of the transit node")
		}
	})
}

func TestClockOffsetIsMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 50 * ms}, func(c *Config) {
			if c.Self == "b" {
				c.Now = func() time.Time { return time.Now().Add(-2 * time.Minute) }
			}
		})
		defer p.stop()
		sa, _ := p.sessions(t)
		settle(3 * time.Second)
		if offset, known := sa.ClockOffset(); !known || (offset+2*time.Minute).Abs() > 5*ms {
			t.Errorf("offset %v", offset)
		}
	})
}

// Once b has left the path, a's probes are answered over the detour, and no longer show the loss.
func TestPeersDetourStartsComparison(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := newTriangle(t)
		defer tr.stop()
		const pingSize = 14 // bytes; QUIC packets are larger
		var pings atomic.Int32
		tr.Drop(func(from, to netip.AddrPort, payload []byte) bool {
			direct := from.Addr().String() == tr.b.host.ip && to.Addr().String() == tr.a.host.ip
			return direct && len(payload) == pingSize && pings.Add(1)%5 < 3
		})
		tr.b.router.Lossy("a")
		settle(10 * time.Second)
		if a, b := tr.a.Route("b"), tr.b.Route("a"); a.Direct() || b.Direct() {
			t.Errorf("routes: %+v from a, %+v from b", a, b)
		}
	})
}
