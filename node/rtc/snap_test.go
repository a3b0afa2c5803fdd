package rtc

import (
	"regexp"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/pion/webrtc/v4"
)

func TestSCTPInitInTheDescriptions(t *testing.T) {
	line := regexp.MustCompile(`a=sctp-init:.*`)
	for name, c := range map[string]struct{ offered, resumed, answered bool }{
		"offered": {true, false, true}, "not offered": {}, "resumed": {true, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestEnv(t)
				defer w.close()
				pc := w.browser(func(s *webrtc.SettingEngine, _ *webrtc.MediaEngine) { s.EnableSctpSnap(c.offered) })
				d := w.duplexOf(pc, func(o *Options) { o.Resumed = c.resumed })
				defer d.pc.GracefulClose()
				d.negotiate()
				first := line.FindString(d.text)
				if first != "" != c.answered {
					t.Errorf("the answer has %q", first)
				}
				w.check(d.peer.SendData(Reliable, []byte("hello")))
				w.wait("data", func() bool {
					d.mu.Lock()
					defer d.mu.Unlock()
					return slices.Contains(d.messages, "_reliable hello")
				})
				if d.negotiate(); line.FindString(d.text) != first {
					t.Errorf("the second answer has %q instead of %q", line.FindString(d.text), first)
				}
			})
		})
	}
}
