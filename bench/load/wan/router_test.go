package wan

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"maille/bench/load/netpath"
)

// ipv4 returns an IP packet from one region to another, with a marker byte that identifies it.
func ipv4(from, to, mark byte) []byte {
	b := make([]byte, 100)
	b[0] = 0x45
	copy(b[12:], []byte{198, 18, from + 1, 1, 198, 18, to + 1, 1})
	b[99] = mark
	return b
}

func TestRouterDelaysPackets(t *testing.T) {
	r := newRouter(3, 1)
	r.directions[0][1].pipe = netpath.NewPipe(netpath.Path{Delay: 5 * time.Millisecond})
	r.directions[0][2].pipe = netpath.NewPipe(netpath.Path{Delay: 2 * time.Millisecond})
	r.route(0, 0, ipv4(0, 1, 'a'))
	r.route(0, 0, ipv4(0, 2, 'b'))
	r.route(1e6, 0, ipv4(0, 1, 'c'))
	var got string
	for now := int64(0); now >= 0; {
		now = r.deliver(now, func(p packet) {
			if p.to != int(p.data[18])-1 {
				t.Errorf("a packet for region %d came to %d", p.data[18]-1, p.to)
			}
			got += time.Duration(now).String() + " " + string(p.data[99]) + ", "
		})
	}
	if want := "2ms b, 5ms a, 6ms c, "; got != want {
		t.Errorf("%s; want %s", got, want)
	}
}

func TestRouterRoutesIPv6(t *testing.T) {
	r := newRouter(MaxRegions, 1)
	for want := range MaxRegions {
		b := append(make([]byte, 24), netip.MustParseAddr((&Region{index: want}).IPv6()).AsSlice()...)
		b[0] = 0x60
		if got, ok := r.regionOf(b); !ok || got != want {
			t.Errorf("a packet for region %d goes to %d (%t)", want, got, ok)
		}
	}
}

func TestUnroutablePacketsAreDropped(t *testing.T) {
	r := newRouter(2, 1)
	elsewhere := ipv4(0, 1, 0)
	elsewhere[16] = 8
	v6 := ipv4(0, 1, 0)
	v6[0] = 0x60
	for name, b := range map[string][]byte{
		"empty": nil, "short": ipv4(0, 1, 0)[:19], "to itself": ipv4(0, 0, 0), "to no region": ipv4(0, 2, 0),
		"to the region before the first": ipv4(0, 255, 0), "elsewhere": elsewhere, "IPv6 elsewhere": v6,
	} {
		r.route(0, 0, b)
		if len(r.inFlight) > 0 {
			t.Fatalf("%s: the packet was not dropped", name)
		}
	}
}

func TestMeasuredWrong(t *testing.T) {
	path := netpath.Path{Delay: 10 * time.Millisecond, Loss: 0.05}
	for want, m := range map[string]Measured{
		"": {Delay: 10_400 * time.Microsecond, Loss: 0.07},
		"a > b has a latency of 12.0 ms instead of 10.0 ms": {Delay: 12 * time.Millisecond, Loss: 0.05},
		"a > b has 20.0% loss instead of 5.0%":              {Delay: 10 * time.Millisecond, Loss: 0.2},
	} {
		m.From, m.To, m.Path, m.Expected = "a", "b", path, path.Delay
		if got := m.Wrong(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestQueueOrdersByArrival(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var q queue
	var sorted []packet
	for seq := range uint64(2000) {
		p := packet{at: r.Int64N(50), seq: seq}
		q.add(p)
		sorted = append(sorted, p)
		slices.SortStableFunc(sorted, func(a, b packet) int { return int(a.at - b.at) })
		for ; len(q) > 0 && r.IntN(100) < 48; sorted = sorted[1:] {
			if got := q.takeFirst(); got.seq != sorted[0].seq {
				t.Fatalf("got %+v, want %+v", got, sorted[0])
			}
		}
	}
}
