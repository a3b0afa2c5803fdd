package forward

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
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
	// writeTimeout is how long a collector may hang before its connection is replaced. It is long, because the lines in
	// that connection's buffers may be lost with it.
	writeTimeout = time.Minute
	// rejectionTimeout is how long a remote collector has to reject a batch. A write succeeds even if the port is
	// closed (UDP), the collector has just stopped (TCP), or it refuses the client certificate (TLS 1.3).
	rejectionTimeout = 250 * time.Millisecond

	// MaxBatch is the number of lines that are sent together, and so the most that a collector receives again.
	MaxBatch = 1024
	// maxUDPBatch lets a batch fit into Linux's default receive buffer of 208 kB, because UDP has no flow control.
	maxUDPBatch = 100
)

var (
	errHung   = errors.New("the collector hangs, or is too slow")
	errClosed = errors.New("the collector closed the connection")
)

// connection is a connection to the collector. It breaks when the context of connect is done.
type connection struct {
	cfg     Config
	conn    net.Conn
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
	c := &connection{cfg: cfg, conn: socket, broken: make(chan struct{})}
	if cfg.Transport == "tls" {
		secured := tls.Client(socket, cfg.TLS)
		if err := secured.HandshakeContext(dialing); err != nil {
			_ = socket.Close()
			return nil, err
		}
		c.conn = secured
	}
	c.release = context.AfterFunc(ctx, func() { _ = socket.Close() }) // closing TLS would wait for a hung collector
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

// deliver sends a batch, which may be empty, and returns the items that must be sent again.
func (c *connection) deliver(batch []item) ([]item, error) {
	local := c.cfg.Transport == "journal" || c.cfg.Transport == "unix" // a successful write is a delivery
	for i, it := range batch {
		err := c.write(format(c.cfg, it.line()))
		if err != nil && local {
			return batch[i:], err
		}
		if err != nil {
			return batch, err
		}
	}
	if local {
		return nil, nil
	}
	select {
	case <-c.broken:
		return batch, c.err
	case <-time.After(rejectionTimeout):
		return nil, nil
	}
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

func (c *connection) close() {
	_ = c.conn.Close()
	c.release()
	c.reader.Wait()
}
