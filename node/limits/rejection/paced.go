package rejection

import (
	"net"
	"sync"
	"time"

	"maille/relay/leaky"
)

// Paced limits reads on each connection of l to the given number of bytes per second, with bursts of up to burst bytes.
// Reading costs CPU even if it yields no message, and no other limit covers message fragments, pings and headers.
func Paced(l net.Listener, bytes, burst int) net.Listener {
	return &pacedListener{l, bytes, burst}
}

type pacedListener struct {
	net.Listener
	rate, burst int
}

func (l *pacedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return PacedConn(c, l.rate, l.burst), nil
}

// PacedConn is Paced for a single connection.
func PacedConn(c net.Conn, bytes, burst int) net.Conn {
	return &pacedConn{Conn: c, rate: float64(bytes), burst: float64(burst), closed: make(chan struct{}), start: time.Now()}
}

// maxPause limits how long one Read is delayed, and therefore how late a deadline set during the delay can take effect.
const maxPause = 100 * time.Millisecond

type pacedConn struct {
	net.Conn
	rate, burst float64
	start       time.Time
	once        sync.Once
	closed      chan struct{}

	mu   sync.Mutex // guards read
	read leaky.Bucket
}

// add counts bytes that were read and returns how long to wait before the next read.
func (c *pacedConn) add(bytes int) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := int64(time.Since(c.start))
	c.read.Add(float64(bytes), now, c.rate)
	return min(c.read.Wait(now, c.rate, c.burst), maxPause)
}

// Read first waits until the bytes already read are within the rate limit.
func (c *pacedConn) Read(b []byte) (int, error) {
	if d := c.add(0); d > 0 {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-c.closed:
		}
	}
	n, err := c.Conn.Read(b)
	c.add(n)
	return n, err
}

func (c *pacedConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}
