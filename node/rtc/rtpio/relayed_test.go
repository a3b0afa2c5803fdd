package rtpio

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
)

// A relayed client's media never goes through a socket, either while its path is open or after it is closed.
func TestRelayedClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCall(t)
		c.addTakers(1)
		var sent atomic.Int32
		p := c.server.OpenPath(netip.Addr{}, false, func([]byte) { sent.Add(1) })
		if other := c.server.OpenPath(netip.Addr{}, false, nil); other.from == p.from {
			t.Error("two paths have the same address")
		}
		c.client.SetRoute(Route{To: p.from})
		c.client.Heard(p.from)
		for seq := range uint16(5) {
			p.Take(c.packet(1, seq), relay.Now())
			time.Sleep(100 * time.Millisecond)
		}
		if got := c.takers[1].seqs; !slices.Equal(got, []uint16{0, 1, 2, 3, 4}) {
			t.Errorf("took %v", got)
		}
		c.server.Send([]byte("check"), p.from, netip.Addr{})
		time.Sleep(time.Second)
		if sent.Load() < 6 { // one feedback message per packet, plus the "check" datagram
			t.Errorf("%d datagrams went to the relayed client", sent.Load())
		}
		p.Close()
		before := sent.Load()
		c.client.SetRoute(Route{To: p.from})
		c.client.Control(make([]byte, 8))
		c.server.Send([]byte("check"), p.from, netip.Addr{})
		if out := c.wire.sent(); len(out) > 0 || sent.Load() != before {
			t.Errorf("%d datagrams passed the socket, %d a closed path", len(out), sent.Load()-before)
		}
	})
}
