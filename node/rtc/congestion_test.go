package rtc

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/track"
)

func TestLibwebrtcRenegotiatesWhenUplinkCongestionEnds(t *testing.T) {
	for libwebrtc, want := range map[bool]int{true: 1, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestEnv(t)
			defer w.close()
			c := newSlowClient(w, 0)
			c.peer.options.Libwebrtc = libwebrtc
			r := reader{pub: &publication{peer: c.peer, track: track.New("TR_V", relay.Video, webrtc.MimeTypeVP8)}}
			now, sections := w.now(), len(c.kinds)
			for _, phase := range []struct {
				size  int
				queue float64
			}{{1200, 0}, {200, 300e6}, {300, 0}} {
				for range 300 {
					now += 10e6
					r.measure(now, phase.size, phase.queue)
				}
			}
			if c.run(time.Second); c.rounds != want || len(c.kinds) != sections {
				t.Errorf("libwebrtc %t: %d offers, %d new m-lines", libwebrtc, c.rounds, len(c.kinds)-sections)
			}
		})
	}
}
