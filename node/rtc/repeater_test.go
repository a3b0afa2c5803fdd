package rtc

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/transport/v5/vnet"
	"github.com/pion/webrtc/v4"

	"maille/node/rtc/rtpio"
)

// setupTime returns the time from the first DTLS datagram until the client has received a message, if the nth DTLS
// datagram from one side is lost.
func setupTime(t *testing.T, role webrtc.DTLSRole, node bool, n int64) (took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		var seen, started, messages atomic.Int64
		w.router.AddChunkFilter(func(c vnet.Chunk) bool {
			if !isDTLS(c.UserData()) {
				return true
			}
			started.CompareAndSwap(0, w.now())
			return fromNode(c) != node || seen.Add(1) != n
		})
		d := w.downlink(func(s *webrtc.SettingEngine, _ *webrtc.MediaEngine) {
			w.check(s.SetAnsweringDTLSRole(role))
			s.SetDTLSInsecureSkipHelloVerify(true)
			if !node { // only the client can retransmit its flights, which browsers do sooner than pion
				s.SetDTLSRetransmissionInterval(100 * time.Millisecond)
			}
		})
		defer d.pc.GracefulClose()
		in := d.reliable()
		w.check(d.peer.Negotiate())
		d.sendNumbered(&messages)
		w.wait("the message", func() bool { return in.complete(1) })
		took = time.Duration(w.now() - started.Load())
	})
	return took
}

func TestOneLostDatagramDuringSetup(t *testing.T) {
	for _, role := range []webrtc.DTLSRole{webrtc.DTLSRoleClient, webrtc.DTLSRoleServer} {
		for sender, node := range map[string]bool{"node": true, "client": false} {
			t.Run(fmt.Sprintf("client is %s/from %s", role, sender), func(t *testing.T) {
				for n := range int64(10) {
					if took := setupTime(t, role, node, n+1); took > 400*time.Millisecond {
						t.Errorf("setup takes %v without datagram %d", took, n+1)
					}
				}
			})
		}
	}
}

func TestRepetitionIsLimited(t *testing.T) {
	for interval, want := range map[int64]int{1: maxRepeated, repeatPeriod: 2} {
		var r repeater
		for i := range int64(100) {
			r.sent([]byte{typeData}, i*interval)
		}
		got := 0
		if next := r.due(100*repeatPeriod, func([]byte) { got++ }); got != want || next != rtpio.Never {
			t.Errorf("repeated %d datagrams, want %d; next at %d", got, want, next)
		}
	}
}

func TestDataFitsTheMinimumIPv6MTU(t *testing.T) {
	const limit = 1280 - 40 - 8 - 4 // IPv6, UDP and TURN channel headers
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		var total atomic.Int64
		w.router.AddChunkFilter(func(c vnet.Chunk) bool {
			if n := len(c.UserData()); fromNode(c) {
				if total.Add(int64(n)); n > limit {
					t.Errorf("sent %d bytes", n)
				}
			}
			return true
		})
		d := w.downlink()
		defer d.pc.GracefulClose()
		w.check(d.peer.Negotiate())
		w.check(d.peer.SendData(Reliable, []byte(strings.Repeat("x", 15_000))))
		w.wait("the message", func() bool { return total.Load() > 15_000 })
	})
}
