// Package rtmp receives audio and video over RTMP, as the server of an encoder or as the client of a server.
//
// It uses gortmplib for the handshake, chunks and AMF0, but not its connections. Those allocate 10 MiB at the request
// of an unauthenticated peer, parse AMF0 of that size, and delay the first frame by 2 s.
package rtmp

import (
	"encoding/binary"
	"errors"
	"io"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/bytecounter"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/gortmplib/pkg/rawmessage"

	"maille/node/ingress/av"
)

const (
	// maxSetupSize limits what a peer may send before its stream is accepted, in bytes. Encoders send about 4 KiB.
	maxSetupSize = 32 << 10
	// maxCommandSize limits the AMF0 that is parsed, in bytes. Larger commands are ignored.
	maxCommandSize = 16 << 10
	// maxPendingSize limits the bytes of the messages that have begun and not ended.
	maxPendingSize = av.MaxFrameSize + 1<<20
	// minChunkSize is half of the default. Each chunk costs an allocation.
	minChunkSize = 64

	// ownChunkSize and windowSize are the values that servers commonly announce, in bytes.
	ownChunkSize = 4096
	windowSize   = 2_500_000
	// mediaStream is the message stream ID 1, in the library's byte order.
	mediaStream = 1 << 24
	// commandChunkStream is the chunk stream that commands conventionally use.
	commandChunkStream = 3
)

// ProtocolError is a failure that is described in this package's own words, so it can be shown to a user.
type ProtocolError string

func (e ProtocolError) Error() string { return string(e) }

const (
	errTooLarge  = ProtocolError("the RTMP peer sent more data than is allowed")
	errMalformed = ProtocolError("the RTMP peer sent a malformed message")
)

// Conn is an RTMP connection. It is not safe for concurrent use. The caller sets deadlines on the underlying
// connection, and closes it.
type Conn struct {
	budget  budget
	counted *bytecounter.ReadWriter
	in      *rawmessage.Reader
	out     *message.Writer

	chunkSize uint32 // the peer's
	accepted  bool
	publishID int // the transaction ID of the publish command
	tags      tags
}

// budget fails a Read once the peer has sent more than it may.
type budget struct {
	io.ReadWriter
	left int
}

func (b *budget) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, errTooLarge
	}
	n, err := b.ReadWriter.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, err
}

func newConn(rw io.ReadWriter) *Conn {
	c := &Conn{budget: budget{rw, maxSetupSize}, chunkSize: 128}
	c.counted = bytecounter.NewReadWriter(&c.budget)
	c.out = &message.Writer{BW: c.counted, BCW: c.counted.Writer}
	c.out.Initialize()
	c.in = &rawmessage.Reader{BR: c.counted, BCR: c.counted.Reader, OnAckNeeded: func(n uint32) error { return c.send(&message.Acknowledge{Value: n}) }}
	c.in.Initialize()
	return c
}

// trust lifts the limits that apply during the setup.
func (c *Conn) trust() error {
	c.accepted, c.budget.left = true, maxPendingSize
	return c.applyChunkSize()
}

// applyChunkSize caps the chunk size, for which the library allocates in advance, at what the peer may send anyway.
func (c *Conn) applyChunkSize() error {
	if c.accepted {
		return c.in.SetChunkSize(min(c.chunkSize, maxPendingSize))
	}
	return c.in.SetChunkSize(min(c.chunkSize, maxSetupSize))
}

func (c *Conn) send(messages ...message.Message) error {
	for _, m := range messages {
		if err := c.out.Write(m); err != nil {
			return err
		}
	}
	return nil
}

// read returns the next message, after acting on it if it controls the connection (RTMP 1.0, sections 5.4 and 7.1.7).
func (c *Conn) read() (*rawmessage.Message, error) {
	m, err := c.in.Read()
	if err != nil {
		return nil, err
	}
	if c.accepted {
		const firstHeaderSize, nextHeaderSize = 16, 5 // at most
		c.budget.left = min(c.budget.left+len(m.Body)+firstHeaderSize+len(m.Body)/int(c.chunkSize)*nextHeaderSize, maxPendingSize)
	}
	if len(m.Body) < 4 {
		return m, nil
	}
	switch value := binary.BigEndian.Uint32(m.Body); message.Type(m.Type) {
	case message.TypeSetChunkSize:
		if c.chunkSize = value & 0x7fffffff; c.chunkSize < minChunkSize {
			return nil, errMalformed
		}
		err = c.applyChunkSize()
	case message.TypeAbortMessage:
		c.in.AbortChunkStream(value)
	case message.TypeSetWindowAckSize:
		c.in.SetWindowAckSize(value)
	case message.TypeUserControl:
		if message.UserControlType(value>>16) == message.UserControlTypePingRequest && len(m.Body) >= 6 {
			err = c.send(&message.UserControlPingResponse{ServerTime: binary.BigEndian.Uint32(m.Body[2:])})
		}
	}
	return m, err
}

// command is a command message. Its name is empty if the message is something else.
type command struct {
	name      string
	id        int
	arguments amf0.Data
}

func parseCommand(m *rawmessage.Message) (c command) {
	const typeCommandAMF3 = 17 // AMF0 after a leading byte
	body := m.Body
	if m.Type == typeCommandAMF3 && len(body) > 0 {
		body = body[1:]
	} else if message.Type(m.Type) != message.TypeCommandAMF0 {
		return c
	}
	if len(body) > maxCommandSize {
		return c
	}
	values, err := amf0.Unmarshal(body)
	if err != nil || len(values) < 2 {
		return c
	}
	c.name, _ = values[0].(string)
	id, _ := values[1].(float64)
	c.id, c.arguments = int(id), values[2:]
	return c
}

// argument returns argument i, or the zero value if it is absent or has another type.
func argument[T any](c command, i int) (v T) {
	if i < len(c.arguments) {
		v, _ = c.arguments[i].(T)
	}
	return v
}

func newCommand(stream uint32, name string, id int, arguments ...any) message.Message {
	return &message.CommandAMF0{ChunkStreamID: commandChunkStream, MessageStreamID: stream, Name: name, CommandID: id, Arguments: arguments}
}

// ReadFrame returns the next frame of the first audio or video track, or io.EOF if the peer has ended the stream.
func (c *Conn) ReadFrame() (av.Frame, error) {
	for {
		m, err := c.read()
		if errors.Is(err, io.ErrUnexpectedEOF) {
			err = io.EOF
		}
		if err != nil {
			return av.Frame{}, err
		}
		if f, err := c.tags.parse(m.Type, m.Timestamp, m.Body); err != nil || len(f.Data) > 0 {
			return f, err
		}
		switch cmd := parseCommand(m); cmd.name {
		case "deleteStream", "closeStream":
			return av.Frame{}, io.EOF
		case "onStatus":
			if err := statusError(cmd); err != nil {
				return av.Frame{}, err
			}
		}
	}
}
