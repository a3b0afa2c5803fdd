package link

import (
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
)

// The first video packets do not wait for a slow start, and audio does not wait for them.
func TestFullRateFromTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ld := meeting
		ld.warm, ld.measured = 200*ms, time.Second
		x := deliver(t, overseas, ld, nil)
		if x.audio.within(overseas.Delay+2*ms) < 1 || x.video.within(overseas.Delay+5*ms) < 1 {
			t.Errorf("audio %v, video %v", &x.audio, &x.video)
		}
	})
}

func TestMediaOutlastsItsLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 2, videoPPS: 50, size: 1000, warm: time.Second, measured: 2 * time.Second}
		var first, last *lane
		x := deliver(t, conditions{Delay: 10 * ms}, ld, func(p *pair, at time.Duration) {
			last = p.b.Session("a").lanes.open[0].Load()
			if first == nil && at > ld.warm {
				first = last
				_ = first.conn.QUIC().CloseWithError(codeFailed, "")
			}
		})
		if x.video.within(150*ms) < 1 || last == nil || last == first {
			t.Errorf("video %v, lane %p, then %p", &x.video, first, last)
		}
	})
}

// flows counts the full-size packets from a to b by source port, and drops all packets of the ports that it blocks.
type flows struct {
	mu      sync.Mutex
	packets map[uint16]int
	blocked func(port uint16) bool
}

func (f *flows) watch(p *pair) {
	p.Drop(func(from, to netip.AddrPort, b []byte) bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		if from.Addr().String() != p.a.host.ip {
			from = to
		} else if len(b) > 1000 {
			f.packets[from.Port()]++
		}
		return f.blocked(from.Port())
	})
}

// A link of 240 Mbit/s uses several connections, and every track stays in order.
func TestBusyLinkUsesSeveralFlows(t *testing.T) {
	skipIfSlow(t)
	type scenario struct {
		warm    time.Duration
		blocked func(f *flows, port uint16) bool
		ports   int // that carry video in the end
	}
	var broken uint16
	for name, c := range fasttest.SampleMap("open", map[string]scenario{
		"open": {200 * ms, func(*flows, uint16) bool { return false }, 2},
		"the firewall allows only the link port": {
			6500 * ms, func(_ *flows, port uint16) bool { return port != 7883 }, 1,
		},
		"one ECMP path fails": {4 * time.Second, func(f *flows, port uint16) bool {
			if broken == 0 && port != 7883 && f.packets[port] > 1000 {
				broken = port
			}
			return port == broken
		}, 2},
	}) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := load{videos: 50, videoPPS: 500, size: 1198, audios: 3, warm: c.warm, measured: 1500 * ms}
				f := &flows{packets: make(map[uint16]int)}
				f.blocked = func(port uint16) bool { return c.blocked(f, port) }
				lanes := 0
				x := deliver(t, conditions{Delay: 10 * ms}, ld, func(p *pair, at time.Duration) {
					switch at {
					case 0:
						f.watch(p)
					case ld.warm + time.Second:
						locked(&f.mu, func() { clear(f.packets) })
						lanes = p.a.Session("b").Stats().Lanes
					}
				})
				ports := 0
				for _, n := range f.packets {
					if n > 3000 {
						ports++
					}
				}
				if lanes < 2 || min(ports, 2) != c.ports || x.video.share() < 1 || x.video.disorder > 0 ||
					x.audio.share() < 1 {
					t.Errorf("%d lanes, packets by port %v, video %v, audio %v", lanes, f.packets, &x.video, &x.audio)
				}
			})
		})
	}
}

// More datagrams are in flight than one QUIC connection, or half of the sequence numbers, can hold.
func TestTwoGigabitsArriveWhole(t *testing.T) {
	fasttest.OnlyIfFull(t)
	skipIfSlow(t)
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 420, videoPPS: 500, size: 1198, audios: 3, warm: 3 * time.Second, measured: time.Second}
		x := deliver(t, overseas, ld, nil)
		x.log(t)
		if x.video.within(overseas.Delay+10*ms) < 1 || x.video.disorder > 0 || x.audio.share() < 1 || x.a.Lost > 0 {
			t.Errorf("video %v, audio %v, %d datagrams lost", &x.video, &x.audio, x.a.Lost)
		}
	})
}

// An IPv6 path with the minimum MTU, 48 bytes of which are headers, carries full video packets without splitting them.
func TestMinimumIPv6MTUCarriesFullVideo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 4, videoPPS: 125, size: 1198, audios: 3, warm: 200 * ms, measured: time.Second}
		x := deliver(t, conditions{Delay: 20 * ms, MTU: 1280 - 48 + 28}, ld, nil)
		var packets uint64
		for _, s := range x.b.Streams {
			packets += s.Packets
		}
		if x.video.share() < 1 || x.dropped > 0 || x.b.Received.Packets != packets {
			t.Errorf("video %v, %d dropped, %d frames for %d packets", &x.video, x.dropped, x.b.Received.Packets,
				packets)
		}
	})
}
