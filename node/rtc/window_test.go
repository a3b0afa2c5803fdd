package rtc

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"
)

// The window fills the path, and leaves a short queue at its bottleneck.
func TestWindowFollowsThePath(t *testing.T) {
	for _, path := range []struct {
		rate float64 // bytes per second
		rtt  time.Duration
	}{{250e3, 10 * time.Millisecond}, {250e3, 200 * time.Millisecond}, {1e6, 200 * time.Millisecond}} {
		var w sendWindow
		var now, roundTrip time.Duration
		var acknowledged uint64
		for now < 4*time.Second {
			roundTrip = max(path.rtt, time.Duration(float64(w.limit())/path.rate*float64(time.Second)))
			now, acknowledged = now+roundTrip, acknowledged+uint64(w.limit())
			w.measure(int64(now), acknowledged, path.rtt)
		}
		if queue := roundTrip - path.rtt; queue <= 0 || queue > path.rtt/4+windowQueueDelay+time.Millisecond {
			t.Errorf("%+v: a window of %d bytes queues for %v", path, w.limit(), queue)
		}
	}
}

// A client that is cut off keeps its connection. Its channel refuses messages until it has caught up.
func TestCongestedChannelRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		d.pc.OnDataChannel(func(dc *webrtc.DataChannel) { dc.OnMessage(func(webrtc.DataChannelMessage) {}) })
		writable := make(chan struct{}, 1)
		d.peer.OnWritable(func() { writable <- struct{}{} })
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
		time.Sleep(time.Second)
		w.check(w.router.Stop())
		w.check(d.peer.SendData(Reliable, make([]byte, initialWindowSize)))
		time.Sleep(time.Second)
		if err := d.peer.SendData(Reliable, []byte("more")); !errors.Is(err, ErrCongested) {
			t.Errorf("beyond the window: %v", err)
		}
		w.check(w.router.Start())
		w.wait("writable", func() bool { return len(writable) > 0 })
		w.check(d.peer.SendData(Reliable, []byte("more")))
	})
}
