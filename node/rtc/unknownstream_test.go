package rtc

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"
)

// A client that has moved here may use a channel that it did not report. Its other channels keep working, also once it
// has sent more than the receive window, and it can still open new ones.
func TestUnknownStreamIsDiscarded(t *testing.T) {
	for _, size := range []int{64, 16_000} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestEnv(t)
				defer w.close()
				u := w.uplink()
				defer u.pc.GracefulClose()
				open := func(dc *webrtc.DataChannel) {
					w.wait("open", func() bool { return dc.ReadyState() == webrtc.DataChannelStateOpen })
				}
				unknown, err := u.pc.CreateDataChannel("unknown",
					&webrtc.DataChannelInit{Negotiated: new(true), ID: new(uint16(40))})
				w.check(err)
				u.negotiate()
				open(unknown)
				for range 20 {
					w.check(unknown.Send(make([]byte, size)))
				}
				time.Sleep(time.Second)
				lossy, err := u.pc.CreateDataChannel("_lossy", nil)
				w.check(err)
				open(lossy)
				w.check(lossy.SendText("hello"))
				w.wait("only the message on the known channel", func() bool {
					u.mu.Lock()
					defer u.mu.Unlock()
					return slices.Equal(u.data, []string{"_lossy hello"})
				})
			})
		})
	}
}
