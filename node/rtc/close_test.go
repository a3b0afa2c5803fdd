package rtc

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/node/rtc/icelite"
)

// Packets that arrive after the client has closed the connection must not block. If one does, the test hangs.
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
		d.peer.transport.Receive([]byte{typeHandshake}, icelite.Path{})
		<-d.peer.ended
	})
}
