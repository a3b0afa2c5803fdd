package turn

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/feature"
)

// A client reaches the media port of a node with the same host name, but no other port and no other node.
func TestRelaysToSiblings(t *testing.T) {
	withFixture(t, func(w *fixture) {
		t, mesh := w.t, clustertest.New(w.t)
		add := func(name, domain string, at netip.AddrPort) *Siblings {
			n := mesh.Add(name)
			s := NewSiblings(feature.Deps{Config: config.Config{HTTPS: config.HTTPS{Domain: domain}}, Cluster: n.Cluster}, func() []netip.AddrPort { return []netip.AddrPort{at} })
			t.Cleanup(func() { _ = s.Close() })
			n.Start()
			s.Start()
			return s
		}
		lyon, brest := netip.MustParseAddrPort("10.0.0.2:7882"), netip.MustParseAddrPort("10.0.0.3:7882")
		siblings := add("paris", "meet.example.org", mediaAddr)
		add("lyon", "Meet.example.org", lyon)
		add("brest", "brest.example.org", brest)
		time.Sleep(time.Second)
		if got := siblings.Addresses(); !slices.Equal(got, []netip.AddrPort{lyon}) {
			t.Fatalf("siblings: %v", got)
		}
		w.server.cfg.Siblings, w.server.cfg.Net = siblings.Addresses, w.node

		port := must(w.net.Host("lyon", "paris", lyon.Addr().String()).ListenPacket("udp", lyon.String()))(t)
		defer port.Close()
		c := w.dial(TLS, "ann")
		defer c.close()
		relayed := must(c.Allocate())(t)
		defer relayed.Close()
		b := make([]byte, 100)
		for range 3 { // first without a channel, then with one
			must(relayed.WriteTo([]byte("ping"), net.UDPAddrFromAddrPort(lyon)))(t)
			n, from, err := port.ReadFrom(b)
			if err != nil || string(b[:n]) != "ping" {
				t.Fatalf("lyon received %q, %v", b[:n], err)
			}
			must(port.WriteTo([]byte("pong"), from))(t)
			if n, from, err = relayed.ReadFrom(b); err != nil || string(b[:n]) != "pong" || from.String() != lyon.String() {
				t.Fatalf("the client received %q from %v, %v", b[:n], from, err)
			}
			time.Sleep(time.Second)
		}
		for _, at := range []netip.AddrPort{brest, netip.AddrPortFrom(lyon.Addr(), 7946)} {
			before := w.server.Stats().In
			_, _ = relayed.WriteTo([]byte("ping"), net.UDPAddrFromAddrPort(at))
			if time.Sleep(time.Second); w.server.Stats().In != before {
				t.Errorf("relayed to %v", at)
			}
		}

		mesh.Stop("lyon")
		if time.Sleep(5 * time.Second); len(siblings.Addresses()) > 0 {
			t.Errorf("after lyon stopped: %v", siblings.Addresses())
		}
	})
}
