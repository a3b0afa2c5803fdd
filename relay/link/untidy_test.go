package link

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/relay/link/detour"
)

// These tests hold what TestUntidyNetworks cannot see: exact counts, busy links, and the load of transit nodes.

func TestReorderingCostsNothing(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for name, path := range fasttest.SampleMap("two paths", map[string]conditions{
		"two paths":     {Delay: 5 * ms, Reorder: .5, ReorderDelay: 100 * ms},
		"large packets": {Delay: 5 * ms, Reorder: 1, ReorderAbove: 1000, ReorderDelay: 100 * ms},
	}) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := meeting
				ld.warm, ld.measured = time.Second, 3*time.Second
				x := deliver(t, path, ld, nil)
				if x.video.within(110*ms) < 1 || x.audio.share() < 1 ||
					x.a.Lost > 0 || x.a.Cap > 0 || x.a.Answered > 500 {
					t.Errorf("video %v, audio %v; %d datagrams lost, %d repeated, limit %.0f",
						&x.video, &x.audio, x.a.Lost, x.a.Answered, x.a.Cap)
				}
			})
		})
	}
}

func TestLongerPathIsNoQueueButBufferbloatIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 4, videoPPS: 125, size: 1198, simulcast: true, audios: 1, measured: 12 * time.Second}
		deliver(t, conditions{Delay: 5 * ms}, ld, func(p *pair, at time.Duration) {
			switch limit := p.a.Session("b").Stats().Cap; {
			case at == 2*time.Second:
				p.both(p.a.host, p.b.host, conditions{Delay: 40 * ms})
			case at == 4*time.Second && limit > 0:
				t.Errorf("the longer path is limited to %.0f bytes/s", limit)
			case at == 5*time.Second:
				p.set(p.a.host, p.b.host, conditions{Delay: 40 * ms, Rate: 4e6, Queue: 1e6})
			case at > 7*time.Second && p.backlog() > 100*ms: // probing queues up to 75 ms; the buffer holds 2 s
				t.Errorf("a queue of %v after %v", p.backlog(), at)
			}
		})
	})
}

// Reordering is remembered for seconds after it has ended, and hides the longer path for that long.
func TestLongerPathAfterReorderingIsNoQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 4, videoPPS: 75, size: 1198, audios: 1, measured: 7 * time.Second}
		limit := 0.0
		path := conditions{Delay: 20 * ms, Reorder: .5, ReorderDelay: 100 * ms}
		deliver(t, path, ld, func(p *pair, at time.Duration) {
			if at == 2*time.Second {
				p.both(p.a.host, p.b.host, conditions{Delay: 90 * ms})
			}
			if at > 2*time.Second {
				limit = max(limit, p.a.Session("b").sent.RateCap())
			}
		})
		if limit > 0 {
			t.Errorf("the longer path is limited to %.0f bytes/s", limit)
		}
	})
}

// addTransit links a further node to both of a pair.
func (p *pair) addTransit(t *testing.T, name, ip string, about detour.Node) *node {
	c := startNode(t, p.network, p.a.cfg.TLS.(*testIdentity).ca.issue(t, name), name, ip)
	t.Cleanup(c.stop)
	c.Describe(name, about)
	for _, end := range []*node{p.a, p.b} {
		p.both(end.host, c.host, conditions{Delay: 5 * ms})
		end.Describe(name, about)
		end.Peer(name, ip+":7883")
		c.Peer(end.name, end.host.ip+":7883")
	}
	return c
}

func TestBusyLinkKeepsItsLanesOnADetour(t *testing.T) {
	fasttest.OnlyIfFull(t)
	skipIfSlow(t)
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 44, videoPPS: 500, size: 1198, audios: 1, warm: 4 * time.Second, measured: 15 * time.Second}
		x := deliver(t, conditions{Delay: 10 * ms}, ld, func(p *pair, at time.Duration) {
			wantFurtherLane := func(port portKind) {
				lanes := &p.a.Session("b").lanes
				l := lanes.usable(linkPortLanes)
				if l == nil || l.port != port || lanes.count() <= linkPortLanes {
					t.Errorf("after %v: %d lanes, route %+v", at, lanes.count(), p.a.Route("b"))
				}
			}
			switch at {
			case 0:
				p.addTransit(t, "c", "10.0.0.3", detour.Node{})
			case time.Second:
				p.both(p.a.host, p.b.host, cut)
			case ld.warm:
				wantFurtherLane(detourPort)
				p.both(p.a.host, p.b.host, conditions{Delay: 10 * ms})
			case ld.warm + ld.measured:
				wantFurtherLane(ownPort)
			}
		})
		if x.video.within(200*ms) < .9999 || x.audio.share() < 1 {
			t.Errorf("video %v, audio %v", &x.video, &x.audio)
		}
	})
}

func TestTransitNodeKeepsItsBandwidth(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		const spare = 300e3 // bytes per second, half of the demand
		ld := load{videos: 4, videoPPS: 125, size: 1198, audios: 1, warm: 2 * time.Second, measured: 20 * time.Second}
		var busy *node
		x := deliver(t, conditions{Delay: 10 * ms}, ld, func(p *pair, at time.Duration) {
			switch at {
			case 0:
				busy = p.addTransit(t, "c", "10.0.0.3", detour.Node{Region: "c", Spare: spare})
			case time.Second:
				p.both(p.a.host, p.b.host, cut)
			case 6 * time.Second:
				if rate := float64(busy.Forwarded()) / 5; rate < spare/2 || rate > spare*1.1 {
					t.Errorf("the only transit node forwards %.0f bytes/s", rate)
				}
				p.addTransit(t, "d", "10.0.0.4", detour.Node{Region: "d", Busy: true})
				p.addTransit(t, "e", "10.0.0.5", detour.Node{Region: "e"})
			case 20 * time.Second:
				if got := p.a.Route("b"); got.Via != "e" {
					t.Errorf("the route is %+v, want the idle node", got)
				}
			}
		})
		if x.audio.share() < 1 {
			t.Errorf("audio %v", &x.audio)
		}
	})
}

// A message that a filter has held back must not follow the link through another region, however old it is.
func TestEndedRegionLimitCoversUnsentMessages(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for _, stuck := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			tr := newTriangle(t)
			defer tr.stop()
			if stuck {
				tr.set(tr.a.host, tr.b.host, conditions{Delay: 20 * ms, MTU: 600})
			}
			old := tr.a.Session("b")
			tr.a.Admit("b", []string{"region-a", "region-b"})
			if err := old.Send("room", make([]byte, 1000)); err != nil {
				t.Fatal(err)
			}
			settle(time.Minute)
			tr.both(tr.a.host, tr.b.host, cut)
			settle(3 * time.Second)
			arrived, restarted := len(tr.b.received("room")) > 0, tr.a.Session("b") != old
			if tr.a.Route("b").Via != "c" || arrived == stuck || restarted != stuck {
				t.Errorf("stuck: %t, arrived: %t, restarted: %t, route %+v", stuck, arrived, restarted, tr.a.Route("b"))
			}
		})
	}
}
