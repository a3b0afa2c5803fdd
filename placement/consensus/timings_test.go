package consensus

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
)

// Voters on opposite sides of the globe keep a stable leader. Connecting takes two round trips, as with TLS.
func TestLeaderStaysWithLongRoundTrips(t *testing.T) {
	for _, rtt := range []time.Duration{300 * time.Millisecond, 500 * time.Millisecond, 600 * time.Millisecond} {
		t.Run(rtt.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3, func(cfg *Config) {
					dial := cfg.Dial
					cfg.Dial = func(ctx context.Context, node string) (net.Conn, error) {
						time.Sleep(rtt)
						return dial(ctx, node)
					}
				})
				defer c.close()
				c.net.Default(sim.Path{Delay: rtt / 2, Jitter: 20 * time.Millisecond})
				for _, s := range c.up {
					s.SetRTT(rtt)
				}
				c.bootstrap()
				l := c.leader()
				start := time.Now()
				for time.Since(start) < 10*time.Minute {
					select {
					case <-l.Changes():
						t.Fatalf("the leadership changed after %v", time.Since(start))
					case <-time.After(10 * time.Second):
					}
					if !l.IsLeader() {
						t.Fatalf("no longer leads after %v", time.Since(start))
					}
				}
			})
		})
	}
}
