package icelite

import (
	"cmp"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"
)

const ms = int64(time.Millisecond)

// route is a path with the priority of the client's candidate.
type route struct {
	Path
	priority uint32
}

func udpRoute(remote, local string, priority uint32) route {
	return route{Path{Remote: netip.MustParseAddrPort(remote), Local: netip.MustParseAddr(local)}, priority}
}

var (
	ipv6     = udpRoute("[2001:db8::9]:1", "2001:db8::1", 30)
	wifi     = udpRoute("192.0.2.9:1", "198.51.100.1", 20)
	intranet = udpRoute("192.0.2.9:1", "10.0.0.1", 20)
	cellular = udpRoute("203.0.113.9:1", "198.51.100.1", 10)
	overTCP  = route{Path{Remote: netip.MustParseAddrPort("192.0.2.9:2"), TCP: new(Conn)}, 40}
	overTURN = route{Path{Remote: netip.MustParseAddrPort("192.0.0.8:2"), Relayed: true}, 50}
)

type packetKind int

const (
	traffic packetKind = iota
	consent
	nomination
	retransmission // of the path's previous nomination
)

type arrival struct {
	at   int64 // ms
	kind packetKind
	on   route
}

// deliver passes a packet to the selector and returns the selected path.
func (a arrival) deliver(s *selector) Path {
	c := check{priority: a.on.priority, nominates: a.kind != consent, id: s.pair(a.on.Path, a.at*ms).nomination}
	if a.kind != retransmission {
		c.id[0]++
	}
	if a.kind == traffic {
		s.used(a.on.Path, a.at*ms)
	} else {
		s.checked(a.on.Path, c, a.at*ms)
	}
	return s.selected.Path
}

// Each case starts with a client that has nominated and used wifi at time 0.
func TestSelector(t *testing.T) {
	newPort, newIP := udpRoute("192.0.2.9:7", "198.51.100.1", 21), udpRoute("192.0.2.10:7", "198.51.100.1", 20)
	for name, tt := range map[string]struct {
		arrivals []arrival
		want     route
	}{
		"late nomination of TCP":     {[]arrival{{3000, nomination, overTCP}}, wifi},
		"late nomination of TURN":    {[]arrival{{3000, nomination, overTURN}}, wifi},
		"retransmitted nomination":   {[]arrival{{1000, nomination, cellular}, {2000, retransmission, cellular}}, wifi},
		"repeated nomination":        {[]arrival{{1000, nomination, overTCP}, {1500, consent, wifi}, {2000, nomination, overTCP}}, overTCP},
		"better nomination, idle":    {[]arrival{{1000, nomination, ipv6}}, ipv6},
		"better nomination, busy":    {[]arrival{{100, nomination, ipv6}}, wifi},
		"check of a backup path":     {[]arrival{{3000, consent, ipv6}, {3000, consent, cellular}}, wifi},
		"check after silence":        {[]arrival{{8000, consent, overTCP}}, overTCP},
		"UDP recovers":               {[]arrival{{8000, consent, overTCP}, {9000, consent, wifi}}, wifi},
		"traffic on two paths":       {[]arrival{{10, consent, ipv6}, {20, traffic, ipv6}, {400, traffic, ipv6}, {800, traffic, wifi}}, ipv6},
		"traffic moves to TCP":       {[]arrival{{10, consent, overTCP}, {600, traffic, overTCP}}, overTCP},
		"another local address":      {[]arrival{{10, consent, intranet}, {600, traffic, intranet}}, intranet},
		"rebinding to a new port":    {[]arrival{{4000, consent, newPort}}, newPort},
		"rebinding to a new address": {[]arrival{{3990, traffic, wifi}, {4000, consent, newIP}, {4010, traffic, wifi}}, newIP},
		"mistaken for a rebinding":   {[]arrival{{4000, consent, newPort}, {5000, consent, wifi}}, wifi},
		"candidate of equal rank":    {[]arrival{{600, consent, newIP}}, wifi},
	} {
		var s selector
		for _, a := range append([]arrival{{0, nomination, wifi}, {0, traffic, wifi}}, tt.arrivals...) {
			a.deliver(&s)
		}
		if s.selected.Path != tt.want.Path {
			t.Errorf("%s: selected %+v, want %+v", name, s.selected.Path, tt.want.Path)
		}
	}
}

// A model of a browser connects, and then changes its path every 20 s, by choice or through a NAT rebinding. Its packets
// are reordered. The selection must change exactly once each time, and no later than the first check after a rebinding.
func TestSelectorFollowsBrowsers(t *testing.T) {
	const phase, jitter = 20_000, 300 // ms
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		firefox := r.IntN(2) == 0
		trafficInterval := []int64{20, 1000, 5000, 0}[r.IntN(4)] // publisher, video or audio subscriber, idle data channel
		first, later, checkInterval := consent, nomination, int64(2500)
		if firefox {
			first, later, checkInterval = nomination, consent, 5000
		}
		routes := []route{ipv6, wifi, cellular, overTCP, overTURN}[r.IntN(3):]
		var arrivals []arrival
		send := func(at int64, kind packetKind, on route) int64 {
			at += r.Int64N(jitter)
			arrivals = append(arrivals, arrival{at, kind, on})
			return at
		}
		for _, on := range routes {
			send(0, first, on)
		}
		send(jitter, traffic, routes[0]) // DTLS
		var want []Path
		var deadlines []int64
		for current, start := 0, int64(0); start < 6*phase; start += phase {
			rebinds := start > 0 && (firefox || r.IntN(2) == 0) && routes[current].Local.IsValid()
			if on := &routes[current]; rebinds {
				on.Remote = netip.AddrPortFrom(on.Remote.Addr(), on.Remote.Port()+10)
			} else if start > 0 {
				current = (current + 1 + r.IntN(len(routes)-1)) % len(routes)
			}
			on, from := routes[current], max(start, jitter)
			deadline := send(from, later, on)
			for at := from + checkInterval; at < start+phase; at += checkInterval {
				send(at, later, on)
			}
			if rebinds {
				from = deadline // the responder drops traffic from an unchecked address
			} else {
				deadline += checkInterval + jitter
			}
			for at := start + phase - 1; trafficInterval > 0 && at > from; at -= trafficInterval {
				send(at, traffic, on)
			}
			for _, backup := range routes {
				if !firefox {
					send(start+phase/2, consent, backup)
				}
			}
			if !rebinds && start > 0 {
				deadline += checkInterval // a straggler on the old path can cancel the first nomination
			}
			want, deadlines = append(want, on.Path), append(deadlines, deadline)
		}
		slices.SortStableFunc(arrivals, func(a, b arrival) int { return cmp.Compare(a.at, b.at) })
		var s selector
		var got []Path
		for _, a := range arrivals {
			path := a.deliver(&s)
			if i := int(a.at / phase); i < len(want) && a.at > deadlines[i] && path != want[i] {
				t.Fatalf("seed %d: selected %+v after %+v, want %+v", seed, path, a, want[i])
			}
			if a.at >= jitter {
				got = append(got, path)
			}
		}
		if got = slices.Compact(got); !slices.Equal(got, want) {
			t.Fatalf("seed %d: selected %+v, want %+v", seed, got, want)
		}
	}
}

func TestSelectorHistoryIsLimited(t *testing.T) {
	var s selector
	arrival{0, nomination, wifi}.deliver(&s)
	for port := range 3 * maxPairs {
		s.checked(at(port), check{}, ms)
	}
	if len(s.pairs) != maxPairs || s.selected.Path != wifi.Path {
		t.Errorf("%d pairs, selected %+v", len(s.pairs), s.selected.Path)
	}
}

func TestClosedConnectionIsReplaced(t *testing.T) {
	var s selector
	arrival{0, traffic, overTCP}.deliver(&s)
	s.closed(overTCP.TCP)
	if got := (arrival{1, consent, overTURN}).deliver(&s); got != overTURN.Path {
		t.Errorf("selected %+v", got)
	}
}
