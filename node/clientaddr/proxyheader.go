package clientaddr

import (
	"bufio"
	"errors"
	"io"
	"net"

	"github.com/pires/go-proxyproto"
)

const (
	// headerSizeLimit leaves room for the optional fields of version 2, of which a client certificate is the largest.
	headerSizeLimit = 4 << 10
	// bufferSize holds the longest header of version 1, 107 bytes, which the parser needs in a single read.
	bufferSize = 256
)

// errNoData means that a connection ended or timed out before its first byte, as a TCP health check does.
var errNoData = errors.New("no data")

// readHeader consumes a header, and returns the bytes that it has read beyond it. client is nil if the header names no
// TCP client, for example because the connection is the proxy's own health check.
func readHeader(r io.Reader) (client *net.TCPAddr, rest []byte, err error) {
	buffered := bufio.NewReaderSize(io.LimitReader(r, headerSizeLimit), bufferSize)
	if _, err := buffered.Peek(1); err != nil {
		return nil, nil, errNoData
	}
	header, err := proxyproto.Read(buffered)
	if err != nil {
		return nil, nil, err
	}
	if header.Command.IsProxy() {
		client, _ = header.SourceAddr.(*net.TCPAddr)
	}
	rest, err = buffered.Peek(buffered.Buffered())
	return client, rest, err
}

// conn is a connection whose header has been read.
type conn struct {
	net.Conn
	client *net.TCPAddr // may be nil
	rest   []byte
}

func (c *conn) Read(b []byte) (int, error) {
	if len(c.rest) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

func (c *conn) RemoteAddr() net.Addr {
	if c.client == nil {
		return c.Conn.RemoteAddr()
	}
	return c.client
}
