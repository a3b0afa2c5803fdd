package turn

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// pion/turn authenticates all clients of a port on one goroutine.
func TestPanicFailsOneClient(t *testing.T) {
	for _, transport := range []string{UDP, TCP} {
		t.Run(transport, func(t *testing.T) {
			withFixture(t, func(w *fixture) {
				neighbour, broken := w.dial(transport, "ann"), w.dial(transport, "bug")
				defer neighbour.close()
				defer broken.close()
				w.panics = 1
				if _, err := broken.Allocate(); err == nil {
					t.Error("the allocation succeeded")
				}
				relayed := must(neighbour.Allocate())(t)
				defer relayed.Close()
				must(relayed.WriteTo([]byte("?"), net.UDPAddrFromAddrPort(mediaAddr)))(t)
				if _, _, err := relayed.ReadFrom(make([]byte, 1500)); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestTLSHandshakesAreLimited(t *testing.T) {
	withFixture(t, func(w *fixture) {
		host, slots := w.client(), w.server.handshakes
		dial := func() net.Conn { return must(host.DialContext(context.Background(), "tcp", nodeIP+":443"))(t) }
		for range cap(slots) {
			stalled := dial()
			defer stalled.Close()
			must(stalled.Write([]byte{22, 3, 1}))(t) // the start of a ClientHello
		}
		synctest.Sleep(time.Second)
		if len(slots) != 0 {
			t.Fatalf("stalled clients hold %d slots", len(slots))
		}

		for range cap(slots) {
			slots <- struct{}{}
		}
		start := time.Now()
		time.AfterFunc(time.Second, func() { <-slots })
		c := w.dial(TLS, "ann")
		defer c.close()
		defer must(c.Allocate())(t).Close()
		if d := time.Since(start); d < time.Second || d > 2*time.Second {
			t.Errorf("allocated after %v, with a slot free after 1 s", d)
		}
	})
}
