package cast

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/bytecounter"
	"github.com/bluenviron/gortmplib/pkg/handshake"
	"github.com/bluenviron/gortmplib/pkg/message"
)

const (
	// rtmpChunkSize is the RTMP chunk size in bytes. It matches OBS.
	rtmpChunkSize = 4096
	// rtmpStream is the message stream ID that gortmplib.Writer uses: 1, in the library's byte order.
	rtmpStream = 1 << 24
	// maxUnreadable is how many consecutive messages may fail to parse. A broken connection reaches this limit
	// immediately.
	maxUnreadable = 8
	// maxParsedSize limits how much of a server's data is parsed per connection, in bytes. Parsed AMF0 takes 16
	// times its size or more. A server sends only acknowledgements and pings, which take days to add up to this.
	maxParsedSize = 1 << 20
)

// rejections lists the last components of the status codes with which servers reject a stream.
var rejections = []string{"BadName", "BadConnection", "Denied", "Failed", "InvalidApp", "Rejected", "StreamBusy", "Unauthorized"}

// rtmpConn is a connection that publishes a stream (RTMP 1.0, section 7.3.1). It implements gortmplib.Conn. The
// library's own client is not used because it fails on commands without arguments, which ffmpeg's server sends, and
// parses whatever a server sends, without a limit.
type rtmpConn struct {
	conn    net.Conn
	counted *bytecounter.ReadWriter
	in      *message.Reader
	reading sync.WaitGroup

	mu  sync.Mutex // guards out
	out *message.Writer
}

// dialRTMP connects to a server and returns once it is ready for media.
func dialRTMP(ctx context.Context, u address, cfg Config) (*rtmpConn, error) {
	port := cmp.Or(u.Port(), map[string]string{"rtmp": "1935", "rtmps": "443"}[u.Scheme])
	conn, err := cfg.Dial(ctx, "tcp", net.JoinHostPort(u.Hostname(), port))
	if err != nil {
		return nil, err
	}
	if u.Scheme == "rtmps" {
		conn = tls.Client(conn, &tls.Config{ServerName: u.Hostname()})
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	c := &rtmpConn{conn: conn, counted: bytecounter.NewReadWriter(conn)}
	c.out = &message.Writer{BW: c.counted, BCW: c.counted.Writer}
	c.out.Initialize()
	c.in = &message.Reader{
		BR: io.LimitReader(c.counted, maxParsedSize), BCR: c.counted.Reader,
		OnAckNeeded: func(n uint32) error { return c.Write(&message.Acknowledge{Value: n}) },
	}
	c.in.Initialize()
	if panicked := cfg.Unit.Do(func() { err = c.publish(u) }); panicked != nil || err != nil {
		c.close()
		return nil, cmp.Or(panicked, ctx.Err(), err)
	}
	cfg.Unit.Go(&c.reading, func() {
		for {
			if _, err := c.Read(); err != nil {
				break
			}
		}
		_, _ = io.Copy(io.Discard, conn) // a server that needs its pings answered disconnects, and the stream reconnects
	})
	return c, nil
}

func (c *rtmpConn) publish(u address) error {
	if _, _, err := handshake.DoClient(c.counted, false, false); err != nil {
		return err
	}
	if err := c.Write(&message.SetChunkSize{Value: rtmpChunkSize}); err != nil {
		return err
	}
	for i, step := range []struct {
		name      string
		arguments amf0.Data
		stream    uint32
		answer    string // expected response; "" if not all servers send one
	}{
		{"connect", amf0.Data{amf0.Object{
			{Key: "app", Value: u.app},
			{Key: "type", Value: "nonprivate"},
			{Key: "flashVer", Value: "FMLE/3.0 (compatible; maille)"},
			{Key: "tcUrl", Value: u.Scheme + "://" + u.Host + "/" + u.app},
		}}, 0, "_result"},
		{"releaseStream", amf0.Data{nil, u.key}, 0, ""},
		{"FCPublish", amf0.Data{nil, u.key}, 0, ""},
		{"createStream", amf0.Data{nil}, 0, "_result"},
		{"publish", amf0.Data{nil, u.key, "live"}, rtmpStream, "onStatus"},
	} {
		err := c.Write(&message.CommandAMF0{ChunkStreamID: 3, MessageStreamID: step.stream, Name: step.name, CommandID: i + 1, Arguments: step.arguments})
		if err == nil && step.answer != "" {
			err = c.await(step.answer, i+1)
		}
		if err != nil {
			return fmt.Errorf("RTMP %s: %w", step.name, err)
		}
	}
	return nil
}

// await reads messages until the response to a command arrives. For a rejection it returns at most a well-known code,
// because the server's own text may contain the stream key.
func (c *rtmpConn) await(answer string, id int) error {
	for {
		m, err := c.Read()
		if err != nil {
			return err
		}
		got, ok := m.(*message.CommandAMF0)
		if !ok || got.CommandID != id && got.CommandID != 0 || got.Name != answer && got.Name != "_error" {
			continue
		}
		status, _ := got.Arguments[len(got.Arguments)-1].(amf0.Object)
		if level, _ := status.GetString("level"); level == "error" || got.Name == "_error" {
			code, _ := status.GetString("code")
			reason := ""
			if code = code[strings.LastIndex(code, ".")+1:]; slices.Contains(rejections, code) {
				reason = " with " + code
			}
			return publicError("server rejected the command" + reason + ": check the URL and the stream key")
		}
		return nil
	}
}

// Read returns the next message that can be parsed. It also answers pings, because servers disconnect otherwise.
func (c *rtmpConn) Read() (m message.Message, err error) {
	for range maxUnreadable {
		if m, err = c.in.Read(); err == nil {
			break
		}
	}
	if ping, ok := m.(*message.UserControlPingRequest); ok {
		err = c.Write(&message.UserControlPingResponse{ServerTime: ping.ServerTime})
	}
	return m, err
}

func (c *rtmpConn) Write(m message.Message) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	return c.out.Write(m)
}

func (c *rtmpConn) BytesReceived() uint64 { return c.counted.Reader.Count() }
func (c *rtmpConn) BytesSent() uint64     { return c.counted.Writer.Count() }

func (c *rtmpConn) close() {
	_ = c.conn.Close()
	c.reading.Wait()
}
