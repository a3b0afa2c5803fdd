package forward

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"maille/relay/fault"
)

const (
	// dialTimeout limits name resolution, the connection and the TLS handshake together.
	dialTimeout = 10 * time.Second
	// writeTimeout is how long a collector may accept or acknowledge nothing before its connection is replaced. It is
	// long, because the lines in the collector's buffers may be lost with that connection.
	writeTimeout = time.Minute
	// acknowledgementInterval is how often the send queue is polled, because no event reports that it has drained.
	acknowledgementInterval = 50 * time.Millisecond
	// rejectionTimeout is how long a remote collector has to reject a batch. A write succeeds even if the port is
	// closed (UDP), the collector has just stopped (TCP), or it refuses the client certificate (TLS 1.3).
	rejectionTimeout = 250 * time.Millisecond

	// MaxBatch is the number of lines that are sent together, and so the most that a collector receives again.
	MaxBatch = 1024
	// maxUDPBatch lets a batch fit into Linux's default receive buffer of 208 kB, because UDP has no flow control.
	maxUDPBatch = 100
)

var (
	errHung   = errors.New("the collector is unreachable, hangs, or is too slow")
	errClosed = errors.New("the collector closed the connection")
)

// connection is a connection to the collector. It breaks when the context of connect is done.
type connection struct {
	cfg     Config
	socket  net.Conn
	conn    net.Conn    // the socket, or TLS over it
	release func() bool // detaches the connection from that context
	reader  sync.WaitGroup
	broken  chan struct{}
	err     error // valid once broken is closed
}

func connect(ctx context.Context, cfg Config) (*connection, error) {
	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	socket, err := dial(dialing, cfg)
	if err != nil {
		return nil, err
	}
	c := &connection{cfg: cfg, socket: socket, conn: socket, broken: make(chan struct{})}
	if cfg.Transport == "tls" {
		secured := tls.Client(socket, cfg.TLS)
		if err := secured.HandshakeContext(dialing); err != nil {
			_ = socket.Close()
			return nil, err
		}
		c.conn = secured
	}
	c.release = context.AfterFunc(ctx, c.abort)
	fault.Critical(&c.reader, c.watch)
	return c, nil
}

func dial(ctx context.Context, cfg Config) (net.Conn, error) {
	switch cfg.Transport {
	case "udp":
		return cfg.Dial(ctx, "udp", cfg.Address)
	case "tcp", "tls":
		return cfg.Dial(ctx, "tcp", cfg.Address)
	}
	conn, err := cfg.Dial(ctx, "unixgram", cfg.Address)
	if errors.Is(err, syscall.EPROTOTYPE) { // syslog-ng can listen on a stream socket
		return cfg.Dial(ctx, "unix", cfg.Address)
	}
	return conn, err
}

// watch notices the end of the connection. A collector sends no data.
func (c *connection) watch() {
	defer close(c.broken)
	_, c.err = io.Copy(io.Discard, c.conn)
	if c.err == nil {
		c.err = errClosed
	}
}

func (c *connection) batchSize() int {
	if c.cfg.Transport == "udp" {
		return maxUDPBatch
	}
	return MaxBatch
}

// deliver sends a batch, which may be empty, and returns how many of its items need not be sent again.
func (c *connection) deliver(batch []item) (delivered int, err error) {
	local := c.cfg.Transport == "journal" || c.cfg.Transport == "unix" // a successful write is a delivery
	for i, it := range batch {
		err := c.write(format(c.cfg, it.line()))
		if err != nil && local {
			return i, err
		}
		if err != nil {
			return 0, err
		}
	}
	if local {
		return len(batch), nil
	}
	if err := c.awaitAcknowledgement(); err != nil {
		return 0, err
	}
	if err := c.wait(rejectionTimeout); err != nil {
		return 0, err
	}
	return len(batch), nil
}

// wait returns an error if the connection breaks within d.
func (c *connection) wait(d time.Duration) error {
	select {
	case <-c.broken:
		return c.err
	case <-time.After(d):
		return nil
	}
}

// awaitAcknowledgement waits until the collector's machine has acknowledged all that was written.
func (c *connection) awaitAcknowledgement() error {
	for least, progress := math.MaxInt, time.Now(); ; {
		switch left, err := c.unacknowledged(); {
		case err != nil || left == 0:
			return err
		case left < least:
			least, progress = left, time.Now()
		case time.Since(progress) >= writeTimeout:
			return errHung
		}
		if err := c.wait(acknowledgementInterval); err != nil {
			return err
		}
	}
}

// unacknowledged returns the size of the send queue. UDP has no acknowledgements, so it is 0 there.
func (c *connection) unacknowledged() (size int, err error) {
	switch socket := c.socket.(type) {
	case interface{ Unacknowledged() (int, error) }: // a simulated socket
		return socket.Unacknowledged()
	case *net.TCPConn:
		raw, failed := socket.SyscallConn()
		if failed == nil {
			failed = raw.Control(func(fd uintptr) { size, err = sendQueueSize(fd) })
		}
		return size, cmp.Or(failed, err)
	}
	return 0, nil
}

func (c *connection) write(message []byte) error {
	if err := c.conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	_, err := c.conn.Write(message)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return errHung
	}
	return err
}

// abort discards the send queue, which the kernel could otherwise deliver after the lines of the next connection. It
// bypasses TLS, whose Close would wait for a hung collector.
func (c *connection) abort() {
	if socket, ok := c.socket.(interface{ SetLinger(int) error }); ok {
		_ = socket.SetLinger(0) // fails only if the socket is closed
	}
	_ = c.socket.Close()
}

func (c *connection) close() {
	_ = c.conn.Close()
	c.release()
	c.reader.Wait()
}
