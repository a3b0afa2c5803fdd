package integration

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/mesh"
	"maille/node"
	"maille/node/auth"

	"maille/proto/livekit"
)

// The leader's machine is off, and so are those of twelve seeds. The two survivors lose each other for a while.
func TestWritesReturnSoonAfterAPartition(t *testing.T) {
	for _, tc := range []struct {
		name              string
		length            time.Duration // plus the time that a write takes to fail
		restart, noGossip bool
	}{
		{name: "short", length: time.Second},
		{name: "long", length: 25 * time.Second},
		{name: "gossip stays blocked", length: 25 * time.Second, noGossip: true},
		{name: "both have restarted, and gossip stays blocked", length: 25 * time.Second, restart: true, noGossip: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var gossipBlocked atomic.Bool
				c := StartOn(t, sim.New(35), 10*time.Millisecond, func(o *node.Options) {
					o.Net = gossipFirewall{o.Net, &gossipBlocked}
					for i := range 12 {
						o.Config.Seeds = append(slices.Clip(o.Config.Seeds), fmt.Sprintf("10.200.0.%d:%d", i+1, defaultGossipPort))
					}
				}, "paris", "lyon", "brest")
				c.Net.Drop(func(_, to netip.AddrPort, _ []byte) bool {
					return gossipBlocked.Load() && to.Port() == defaultGossipPort
				})
				leader, others := c.Leader()
				serial := 0
				writes := func() bool {
					for _, name := range others {
						serial++
						api := c.backend(name, &auth.Grants{SIPAdmin: true})
						if api.call("SIP/CreateSIPInboundTrunk", newTrunk(serial), new(livekit.SIPInboundTrunkInfo)) != "" {
							return false
						}
					}
					return true
				}
				c.Kill(leader)
				c.waitFor(time.Minute, "a new leader", writes)
				c.Net.Cut("node-"+others[0], "node-"+others[1])
				gossipBlocked.Store(tc.noGossip)
				if tc.restart {
					c.reboot(others[0], 0)
					c.reboot(others[1], 0)
				}
				time.Sleep(tc.length)
				if writes() {
					t.Fatal("a write needs no quorum")
				}
				c.Net.Heal("node-"+others[0], "node-"+others[1])
				if took := c.waitFor(10*time.Second, "a write through each node", writes); took > 5*time.Second {
					t.Errorf("writes returned after %v", took)
				}
			})
		})
	}
}

const defaultGossipPort = 7946

// gossipFirewall refuses outgoing TCP connections to the gossip port while blocked is true.
type gossipFirewall struct {
	mesh.Net
	blocked *atomic.Bool
}

func (f gossipFirewall) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if to, err := netip.ParseAddrPort(addr); err == nil && to.Port() == defaultGossipPort && f.blocked.Load() {
		return nil, syscall.EHOSTUNREACH
	}
	return f.Net.DialContext(ctx, network, addr)
}
