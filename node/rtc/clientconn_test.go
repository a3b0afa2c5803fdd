package rtc

import (
	"net"
	"testing"
	"testing/synctest"

	"maille/bench/sim"
	"maille/node/guard"
)

type discardingConn struct{ net.PacketConn }

func (discardingConn) WriteTo(b []byte, _ net.Addr) (int, error) { return len(b), nil }

// Once ICE has answered a check on a TCP connection, the connection no longer counts against the per-address limit.
func TestAnsweredTCPConnectionIsAuthenticated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, network := newTestEnv(t), sim.New(1)
		defer w.close()
		defer network.Close()
		ln, err := network.Host("node", "paris", serverIP).Listen("tcp", serverIP+":7881")
		w.check(err)
		defer ln.Close()
		w.engine.tcpLimit = guard.Listen(ln, maxTCP, 1, nil)
		office := network.Host("office", "paris", clientIP)
		for range 3 {
			dialed, err := office.DialContext(t.Context(), "tcp", serverIP+":7881")
			w.check(err)
			defer dialed.Close()
			accepted, err := w.engine.tcpLimit.Accept() // blocks forever if the connection is refused
			w.check(err)
			defer accepted.Close()
			peer, err := w.engine.NewPeer(new(recordingHandler), Options{Role: Duplex})
			w.check(err)
			bindingSuccess := []byte{0x01, 0x01, 0, 0}
			_, err = (&tcpConn{discardingConn{}, peer}).WriteTo(bindingSuccess, accepted.RemoteAddr())
			w.check(err)
		}
	})
}
