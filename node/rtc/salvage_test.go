package rtc

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// The wait ends with the first retransmission or at the deadline, which must not affect the association that follows.
func TestReadRetransmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, browser := net.Pipe()
		heartbeat := append(make([]byte, 12), 4, 0, 0, 4)
		data := append(make([]byte, 12), 0, 3, 0, 18, 0, 0, 0, 9, 0, 2, 0, 0, 0, 0, 0, 53, 'h', 'i', 0, 0)
		go func() {
			for _, b := range [][]byte{heartbeat, data, heartbeat} {
				time.Sleep(time.Second)
				_, _ = browser.Write(b)
			}
		}()
		start := time.Now()
		if got := readRetransmission(node, 2, start.Add(time.Minute)); len(got) != 1 || string(got[0]) != "hi" || time.Since(start) != 2*time.Second {
			t.Errorf("%q after %v", got, time.Since(start))
		}
		if got := readRetransmission(node, 2, time.Now().Add(time.Millisecond)); got != nil {
			t.Errorf("%q from a silent client", got)
		}
		if _, err := node.Read(make([]byte, maxSCTPPacket)); err != nil {
			t.Error(err)
		}
	})
}
