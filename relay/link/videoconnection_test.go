package link

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Video fills its congestion window during the whole slow start.
func TestAudioDoesNotWaitForVideoInQUIC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ld := meeting
		ld.warm, ld.measured = 200*ms, time.Second
		x := deliver(t, overseas, ld, nil, inQUIC)
		if x.audio.within(overseas.Delay+2*ms) < 1 || x.video.at(.5) < 2*overseas.Delay {
			t.Errorf("want only video to wait: audio %v, video %v", &x.audio, &x.video)
		}
	})
}

func TestVideoConnectionIsOpenOnlyWhenNeeded(t *testing.T) {
	firewallAt := func(name string) func(*Config) {
		return func(c *Config) {
			if c.Self == name {
				c.Conn = quicOnlyHost{c.Conn.(*host), time.Now(), new(atomic.Int64)}
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*Config)
		want   bool
	}{
		"direct":                   {func(*Config) {}, false},
		"configured":               {inQUIC, true},
		"firewall at the dialer":   {firewallAt("a"), true},
		"firewall at the acceptor": {firewallAt("b"), true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, conditions{Delay: 10 * ms}, c.change)
				defer p.stop()
				a, b := p.sessions(t)
				settle(3 * time.Second)
				for _, s := range []*Session{a, b} {
					if open := s.video.frames.Load() != nil; open != c.want {
						t.Errorf("open towards %s: %t", s.peer, open)
					}
				}
			})
		})
	}
}

func TestVideoOutlastsItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 2, videoPPS: 50, size: 1000, warm: time.Second, measured: 2 * time.Second}
		var first, last *datagramFrames
		x := deliver(t, conditions{Delay: 10 * ms}, ld, func(p *pair, at time.Duration) {
			if last = p.b.Session("a").video.frames.Load(); first == nil && at > ld.warm {
				first = last
				_ = first.conn.CloseWithError(codeFailed, "")
			}
		}, inQUIC)
		if x.video.within(150*ms) < 1 || last == nil || last == first {
			t.Errorf("video %v, connection %p, then %p", &x.video, first, last)
		}
	})
}
