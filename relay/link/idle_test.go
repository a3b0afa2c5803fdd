package link

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// idlePair returns nodes whose link has been unused for long enough to be idle. Only the named ends may idle.
func idlePair(t *testing.T, delay time.Duration, ends string) (p *pair, a, b *Session) {
	p = newPair(t, conditions{Delay: delay}, func(c *Config) {
		if ends == "both" || c.Self == ends {
			c.MayIdle = func(string) bool { return true }
		}
	})
	a, b = p.sessions(t)
	settle(inUseTimeout + time.Second)
	return p, a, b
}

// A peer that never idles stands for a node of v1.4.0.
func TestIdleLinkSendsLessAndStaysHealthy(t *testing.T) {
	for _, delay := range []time.Duration{5 * ms, 150 * ms} {
		packets := make(map[string]uint64)
		for _, ends := range []string{"none", "a", "both"} {
			synctest.Test(t, func(t *testing.T) {
				p, a, b := idlePair(t, delay, ends)
				defer p.stop()
				before, unprobed := p.Stats(p.a.host.ip, p.b.host.ip).Sent, false
				for range 400 {
					settle(25 * ms)
					unprobed = unprobed || a.Unprobed()
					for _, s := range []*Session{a, b} {
						if s.Quiet() || s.Overdue() || s.ctx.Err() != nil || s.endpoint.Answered(s.peer, time.Second) {
							t.Fatalf("%v, %s idle: the link to %s is in doubt", delay, ends, s.peer)
						}
					}
				}
				packets[ends] = p.Stats(p.a.host.ip, p.b.host.ip).Sent - before
				if unprobed && ends != "both" {
					t.Errorf("%v, %s idle: Unprobed although the peer sends probes", delay, ends)
				}
			})
		}
		t.Logf("%v: packets in 10 s, by the ends that idle: %v", delay, packets)
		if 2*packets["both"] > packets["none"] {
			t.Errorf("%v: an idle link does not halve its packets", delay)
		}
	}
}

func TestFailureOfAnIdleLink(t *testing.T) {
	const usual = downTimeout + probeInterval + 2*ms
	for _, tc := range []struct {
		name  string
		use   func(*Session)
		limit time.Duration
	}{
		{"idle", func(*Session) {}, usual + idleProbeInterval},
		{"marked", (*Session).MarkInUse, usual},
		{"watched", func(s *Session) { s.Watch() }, usual},
	} {
		for _, delay := range []time.Duration{5 * ms, 150 * ms} {
			t.Run(fmt.Sprint(tc.name, delay), func(t *testing.T) {
				for phase := time.Duration(0); phase < idleProbeInterval; phase += probeInterval {
					synctest.Test(t, func(t *testing.T) {
						p, a, _ := idlePair(t, delay, "both")
						defer p.stop()
						tc.use(a)
						settle(idleProbeInterval + phase)
						p.both(p.a.host, p.b.host, cut)
						select {
						case <-a.Done():
						case <-time.After(tc.limit + 2*delay):
							t.Errorf("phase %v: the session is still up after %v", phase, tc.limit+2*delay)
						}
					})
				}
			})
		}
	}
}
