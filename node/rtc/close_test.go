package rtc

import (
	"testing"
	"testing/synctest"
	"time"
)

// Packets that arrive after the client has closed the connection must not wait for a lock that pion holds while
// closing. If one does, the synctest clock stops and the test hangs.
func TestPacketsAfterClientClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.downlink()
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
		time.Sleep(time.Second)
		w.check(d.pc.GracefulClose())
		<-d.peer.done
		time.Sleep(50 * time.Millisecond) // pion usually holds the lock for 400 ms
		d.peer.filter.mu.Lock()
		d.peer.filter.clientClosed = true
		d.peer.filter.mu.Unlock()
		d.peer.filter.passes([]byte{typeHandshake})
		<-d.peer.ended
	})
}
