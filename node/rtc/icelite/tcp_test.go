package icelite

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
)

// runTCP runs a test against a listener on a simulated network.
func runTCP(t *testing.T, test func(t *testing.T, f *fixture, dial func() net.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		f, network := newFixture(), sim.New(1)
		defer network.Close()
		ln, err := network.Host("node", "paris", "10.0.0.1").Listen("tcp", "10.0.0.1:7881")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Listen(ln).Close()
		office := network.Host("office", "paris", "10.0.0.2")
		test(t, f, func() net.Conn {
			c, err := office.DialContext(t.Context(), "tcp", "10.0.0.1:7881")
			if err != nil {
				t.Fatal(err)
			}
			return c
		})
	})
}

func writeFrame(c net.Conn, b []byte) {
	_, _ = c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...))
}

func readFrame(c net.Conn) ([]byte, error) {
	var header [frameHeader]byte
	if _, err := io.ReadFull(c, header[:]); err != nil {
		return nil, err
	}
	b := make([]byte, binary.BigEndian.Uint16(header[:]))
	_, err := io.ReadFull(c, b)
	return b, err
}

// Once a check on a connection has been answered, the connection no longer counts against the per-address limit.
func TestAnsweredTCPConnectionIsAuthenticated(t *testing.T) {
	runTCP(t, func(t *testing.T, f *fixture, dial func() net.Conn) {
		for i := range maxTCPPerIP + 1 {
			c := dial()
			writeFrame(c, checkFor(f.NewSession(f, nil)))
			if _, err := readFrame(c); err != nil {
				t.Fatalf("connection %d: %v", i, err)
			}
		}
	})
}

func TestTCPConnectionNeedsACheck(t *testing.T) {
	runTCP(t, func(t *testing.T, f *fixture, dial func() net.Conn) {
		silent, wrong, start := dial(), dial(), time.Now()
		writeFrame(wrong, []byte{22})
		if _, err := readFrame(wrong); err == nil || time.Since(start) > time.Second {
			t.Errorf("a connection that starts with DTLS: %v after %v", err, time.Since(start))
		}
		if _, err := readFrame(silent); err == nil || time.Since(start).Round(time.Second) != firstCheckTimeout {
			t.Errorf("a silent connection: %v after %v", err, time.Since(start))
		}
	})
}

// An oversized packet is skipped, and what a session writes just before it closes is still sent.
func TestTCPFraming(t *testing.T) {
	runTCP(t, func(t *testing.T, f *fixture, dial func() net.Conn) {
		c := dial()
		for _, b := range [][]byte{checkFor(f.session), []byte("one"), make([]byte, 60_000), []byte("two")} {
			writeFrame(c, b)
		}
		time.Sleep(2 * firstCheckTimeout)
		f.session.Write([]byte("bye"))
		f.session.Close()
		_, _ = readFrame(c) // the response
		last, _ := readFrame(c)
		if _, err := readFrame(c); err == nil || string(last) != "bye" {
			t.Errorf("got %q, then %v", last, err)
		}
		locked(&f.mu, func() {
			if !slices.Equal(f.received, []string{"one", "two"}) {
				t.Errorf("received %.10q", f.received)
			}
		})
	})
}

func TestTCPBacklogIsLimited(t *testing.T) {
	c := &Conn{dropped: new(atomic.Uint64), wake: make(chan struct{}, 1)}
	for range 1000 {
		_, _ = c.WriteTo(make([]byte, 1000), nil)
	}
	if n := len(c.queued); n > writeBacklog || n%1002 != 0 || int(c.dropped.Load()) != 1000-n/1002 {
		t.Errorf("%d bytes are queued, %d packets dropped", n, c.dropped.Load())
	}
}
