package eviction

import (
	"net"
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

type conn struct {
	net.Conn
	source byte
	weight int
}

func (c *conn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, c.source)} }

func TestPoolEvictsTheOldestOfTheHeaviestSource(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := &Pool{Limit: 20}
		var held []*conn // oldest first
		weights := func() (total int, bySource [3]int) {
			for _, c := range held {
				total, bySource[c.source] = total+c.weight, bySource[c.source]+c.weight
			}
			return total, bySource
		}
		for range 60 {
			i := rapid.IntRange(0, len(held)).Draw(t, "connection")
			if i == len(held) {
				held = append(held, &conn{source: rapid.ByteRange(0, 2).Draw(t, "source")})
			}
			c, weight := held[i], rapid.IntRange(0, 9).Draw(t, "weight")
			if weight == 0 {
				p.Remove(c)
				held = slices.Delete(held, i, i+1)
				continue
			}
			c.weight += weight
			var want []net.Conn
			for total, bySource := weights(); total > p.Limit; total, bySource = weights() {
				i := slices.IndexFunc(held, func(c *conn) bool { return bySource[c.source] == slices.Max(bySource[:]) })
				want = append(want, held[i])
				held = slices.Delete(held, i, i+1)
			}
			if got := p.Add(c, weight); !slices.Equal(got, want) {
				t.Fatalf("evicted %v, want %v", got, want)
			}
		}
	})
}

func TestIPv6NetworkIsOneSource(t *testing.T) {
	of := func(addr string) netip.Prefix {
		return prefixOf(net.TCPAddrFromAddrPort(netip.MustParseAddrPort(addr)))
	}
	if of("[2001:db8::1]:1") != of("[2001:db8::2]:1") || of("[::ffff:192.0.2.1]:1") == of("[::ffff:192.0.2.2]:1") {
		t.Error("wrong grouping")
	}
}
