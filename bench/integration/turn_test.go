package integration

import (
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/config"
)

// A client whose firewall allows only the TURN port can exchange media with participants on its own node and on other
// nodes.
func TestRelayedClient(t *testing.T) {
	for name, of := range map[string]config.TURN{"udp": {UDP: 3478}, "tcp": {TCP: 3478}} {
		t.Run(name, func(t *testing.T) {
			for _, single := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					c := StartWith(t, 53, 20*time.Millisecond, func(cfg *config.Config) { cfg.TURN = of }, "paris", "lyon")
					c.Single = single
					ann := c.JoinWith("paris", "plan", "ann", client.Options{Relay: true, LateOffer: true})
					var direct atomic.Int32
					c.Net.Drop(func(from, to netip.AddrPort, _ []byte) bool {
						for _, at := range []netip.AddrPort{from, to} {
							if p := at.Port(); p == 7882 || p == 7881 {
								direct.Add(1)
							}
						}
						return false
					})
					camera := ann.PublishVideo(3, 30, 1000)
					time.Sleep(time.Second)
					if n := direct.Load(); n > 0 {
						t.Errorf("%d datagrams passed a media port", n)
					}
					bob := c.Join("lyon", "plan", "bob")
					voice := bob.PublishAudio(30)
					bob.WaitPackets(camera.Info.Sid, 100)
					ann.WaitPackets(voice.Info.Sid, 100)
					time.Sleep(3 * time.Second) // a node gathers its metrics every 2 s
					m := c.Metrics("paris")
					allocations := m[`maille_turn_allocations{transport="`+name+`"}`]
					in, out := m[`maille_turn_bytes_total{direction="in"}`], m[`maille_turn_bytes_total{direction="out"}`]
					if allocations == 0 || in < 100_000 || out < 8000 {
						t.Errorf("%v allocations, %v bytes in, %v out", allocations, in, out)
					}
					for why, n := range m {
						if n > 0 && len(why) > 25 && why[:25] == "maille_turn_refused_total" {
							t.Errorf("%s: %v", why, n)
						}
					}
				})
			}
		})
	}
}
