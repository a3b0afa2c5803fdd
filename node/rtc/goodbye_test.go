package rtc

import (
	"testing"
	"testing/synctest"
	"time"
)

// Packets that come behind a client's goodbye wait for no lock that pion holds while it
// closes the connection. If one does, the clock of the bubble stands still.
func TestPacketsBehindAGoodbye(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.close()
		d := w.downlink()
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
		time.Sleep(time.Second)
		w.check(d.pc.GracefulClose())
		<-d.peer.done
		time.Sleep(50 * time.Millisecond) // in most runs pion waits for 400 ms
		d.peer.filter.mu.Lock()
		d.peer.filter.over = true
		d.peer.filter.mu.Unlock()
		d.peer.filter.passes([]byte{typeHandshake})
		<-d.peer.ended
	})
}
