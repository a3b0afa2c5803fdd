package rejection

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// singleListener is a listener that always returns the same connection.
type singleListener struct{ net.Conn }

func (o singleListener) Accept() (net.Conn, error) { return o.Conn, nil }
func (o singleListener) Addr() net.Addr            { return o.LocalAddr() }

func TestPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		const rate, burst = 1000, 4000
		c, err := Paced(singleListener{near}, rate, burst).Accept()
		if err != nil {
			t.Fatal(err)
		}
		go func() { _, _ = far.Write(make([]byte, burst+10*rate+1)) }()
		start := time.Now()
		b := make([]byte, 100)
		if _, err := io.ReadFull(c, make([]byte, burst)); err != nil || time.Since(start) > 0 {
			t.Errorf("the burst took %v: %v", time.Since(start), err)
		}
		for range 10 * rate / len(b) {
			if _, err := io.ReadFull(c, b); err != nil {
				t.Fatal(err)
			}
		}
		if d := time.Since(start); d < 9*time.Second || d > 11*time.Second {
			t.Errorf("%d bytes beyond the burst took %v", 10*rate, d)
		}
		_ = c.Close()
		_ = far.Close()
	})
}

// Close unblocks a throttled Read.
func TestPacedClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		c, _ := Paced(singleListener{near}, 1, 1).Accept()
		go func() { _, _ = far.Write(make([]byte, 100)) }()
		_, _ = c.Read(make([]byte, 100))
		done := make(chan error)
		go func() { _, err := c.Read(make([]byte, 1)); done <- err }()
		synctest.Wait()
		start := time.Now()
		_ = c.Close()
		if err := <-done; err == nil || time.Since(start) > 0 {
			t.Errorf("read ended after %v with %v", time.Since(start), err)
		}
		_ = far.Close()
	})
}
