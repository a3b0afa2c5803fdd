package sip

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"regexp"
	"strconv"
	"strings"

	"github.com/emiago/sipgo/sip"
)

// sipgo drops a message that it cannot parse. A trunk that gets no response retransmits for 32 s and may then mark the
// node as down, so this file checks each message first and answers a malformed request with 400 (RFC 3261 section 21.4.1).

// requestLine matches the first line of a request, however invalid its URI is.
var requestLine = regexp.MustCompile(`^([A-Za-z]+) .*SIP/2\.0\s*$`)

// unfolder joins continuation lines (RFC 3261 section 7.3.1).
var unfolder = strings.NewReplacer("\n ", " ", "\n\t", " ")

// splitHead returns the first line of a message and its header fields, each unfolded to one line.
func splitHead(message []byte) (first string, fields []string) {
	head, _, _ := strings.Cut(strings.ReplaceAll(string(message), "\r", ""), "\n\n")
	lines := strings.Split(unfolder.Replace(head), "\n")
	return lines[0], lines[1:]
}

// splitField returns the name of a header field in lower case, and its value.
func splitField(field string) (name, value string) {
	name, value, _ = strings.Cut(field, ":")
	return strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(value)
}

// badRequest returns a stateless 400 response (RFC 3261 section 8.2.7) to a message. It returns nil for a response, an
// ACK, and a message without Via, to which the sender could not match a response.
func badRequest(message []byte) []byte {
	first, fields := splitHead(message)
	if m := requestLine.FindStringSubmatch(first); m == nil || strings.EqualFold(m[1], "ACK") {
		return nil
	}
	out, hasVia := []byte("SIP/2.0 400 Bad Request\r\n"), false
	for _, field := range fields {
		switch name, value := splitField(field); name {
		case "via", "v":
			hasVia = true
		case "to", "t":
			if !strings.Contains(strings.ToLower(value), ";tag=") {
				field += fmt.Sprintf(";tag=%x", crc32.ChecksumIEEE(message))
			}
		case "from", "f", "call-id", "i", "cseq":
		default:
			continue
		}
		out = append(out, field+"\r\n"...)
	}
	if !hasVia {
		return nil
	}
	return append(out, "Content-Length: 0\r\n\r\n"...)
}

// refuseMalformed returns the response to a message that cannot be parsed, or nil if it gets none. knownPackets and
// knownListener have already dropped the traffic of senders that cannot be a trunk.
func (s *Service) refuseMalformed(message []byte, from net.Addr) []byte {
	res := badRequest(message)
	if res != nil {
		s.counts.add(malformed)
		s.deps.Log.Info("request refused: the SIP message is malformed", "address", from.String())
	}
	return res
}

// refuser is Service.refuseMalformed.
type refuser func(message []byte, from net.Addr) []byte

// checkedPackets answers and drops the datagrams that sipgo cannot parse.
type checkedPackets struct {
	net.PacketConn
	refuse refuser
}

func (c *checkedPackets) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.PacketConn.ReadFrom(b)
		if err != nil {
			return n, from, err
		}
		if _, err := sip.ParseMessage(b[:n]); err == nil {
			return n, from, nil
		}
		if res := c.refuse(b[:n], from); res != nil {
			_, _ = c.WriteTo(res, from) // on failure, the sender retransmits the request
		}
	}
}

// checkedListener accepts connections that answer and skip the messages that sipgo cannot parse.
type checkedListener struct {
	net.Listener
	refuse refuser
}

func (l *checkedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &checkedConn{Conn: c, refuse: l.refuse, in: bufio.NewReader(c)}, nil
}

// checkedConn passes a message on once its headers are complete and valid.
type checkedConn struct {
	net.Conn
	refuse refuser
	in     *bufio.Reader
	head   []byte // checked bytes that Read has not returned yet
	body   int    // length of the body that follows head, in bytes
}

func (c *checkedConn) Read(b []byte) (int, error) {
	for len(c.head) == 0 && c.body == 0 {
		if err := c.next(); err != nil {
			return 0, err
		}
	}
	if len(c.head) > 0 {
		n := copy(b, c.head)
		c.head = c.head[n:]
		return n, nil
	}
	n, err := c.in.Read(b[:min(len(b), c.body)])
	c.body -= n
	return n, err
}

var errFraming = errors.New("the end of a malformed SIP message is unknown")

// next reads up to the body of the next message. It skips a malformed message if it can, because other calls share the
// connection.
func (c *checkedConn) next() error {
	head, err := c.readHead()
	if err != nil {
		return err
	}
	if len(bytes.Trim(head, "\r\n")) == 0 {
		c.head = head
		return nil
	}
	if m, _, err := sip.NewParser().ParseHeaders(head, true); err == nil {
		if n := m.ContentLength(); n != nil && int64(*n) <= int64(sip.ParseMaxMessageLength-len(head)) {
			c.head, c.body = head, int(*n)
			return nil
		}
	}
	res := c.refuse(head, c.RemoteAddr())
	if res == nil {
		return errFraming
	}
	if _, err := c.Write(res); err != nil {
		return err
	}
	_, fields := splitHead(head)
	for _, field := range fields {
		name, value := splitField(field)
		if n, err := strconv.ParseUint(value, 10, 16); err == nil && (name == "content-length" || name == "l") {
			_, err = c.in.Discard(int(n))
			return err
		}
	}
	return errFraming
}

// readHead reads through the empty line that ends a message's headers. Between messages it returns line breaks as they
// arrive, because sipgo recognizes a keep-alive (RFC 5626 section 3.5.1) only in a read of its own.
func (c *checkedConn) readHead() (head []byte, _ error) {
	if _, err := c.in.Peek(1); err != nil {
		return nil, err
	}
	buffered, _ := c.in.Peek(c.in.Buffered())
	if n := len(buffered) - len(bytes.TrimLeft(buffered, "\r\n")); n > 0 {
		head = bytes.Clone(buffered[:n])
		_, err := c.in.Discard(n)
		return head, err
	}
	for !bytes.HasSuffix(head, []byte("\n\r\n")) && !bytes.HasSuffix(head, []byte("\n\n")) {
		line, err := c.in.ReadSlice('\n')
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return nil, err
		}
		if head = append(head, line...); len(head) > sip.ParseMaxMessageLength {
			return nil, sip.ErrMessageTooLarge
		}
	}
	return head, nil
}
