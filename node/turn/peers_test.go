package turn

import (
	"net/netip"
	"testing"

	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"
)

// An operating system would deliver these addresses to the node itself, or to its whole network.
func TestAliasesAndBroadcastsAreRefused(t *testing.T) {
	withFixture(t, func(w *fixture) {
		a := w.rawClient("ann")
		defer a.conn.Close()
		if code := a.allocate(); code != 0 {
			w.t.Fatal("allocate", code)
		}
		for _, ip := range []string{"0.0.0.0", "127.0.0.2", "::ffff:127.0.0.1", "10.0.0.0", "10.0.0.255", "255.255.255.255", "224.0.0.1"} {
			at := peerAt(netip.AddrPortFrom(netip.MustParseAddr(ip), mediaPort))
			for name, code := range map[string]int{
				"permission":                       a.code(stun.MethodCreatePermission, at),
				"permission after an allowed peer": a.code(stun.MethodCreatePermission, peerAt(mediaAddr), at),
				"channel":                          a.code(stun.MethodChannelBind, number(0x4000), at),
			} {
				if code != 403 {
					w.t.Errorf("%s: %s: error %d, want 403", ip, name, code)
				}
			}
		}
	})
}

// TCP relaying (RFC 6062) would let a client connect to other services on the node.
func TestTCPRelayIsRefused(t *testing.T) {
	withFixture(t, func(w *fixture) {
		conn := must(w.client().DialContext(w.t.Context(), "tcp", nodeIP+":3478"))(w.t)
		defer conn.Close()
		a := &rawClient{t: w.t, conn: turn.NewSTUNConn(conn), username: "ann"}
		overTCP := stun.RawAttribute{Type: stun.AttrRequestedTransport, Value: []byte{6, 0, 0, 0}}
		if code := a.code(stun.MethodAllocate, overTCP); code <= 0 || w.open() != 0 {
			w.t.Errorf("TCP allocation: error %d, %d allocations", code, w.open())
		}
		if a.allocate() != 0 || a.code(stun.MethodCreatePermission, peerAt(mediaAddr)) != 0 {
			w.t.Fatal("no UDP allocation")
		}
		if a.code(stun.MethodConnect, peerAt(netip.AddrPortFrom(mediaAddr.Addr(), 443))) == 0 {
			w.t.Error("a UDP allocation connected to a TCP port")
		}
	})
}
