package rtmp

import (
	"io"
	"math/bits"
	"net/url"
	"strings"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/handshake"
	"github.com/bluenviron/gortmplib/pkg/message"
)

// errRefused omits the server's own text, which may quote the URL.
const errRefused = ProtocolError("the RTMP server refused to play the stream: check the URL")

// Play asks a server for the stream at u (RTMP 1.0, section 7.2.2.1). The last element of the path names the stream.
func Play(rw io.ReadWriter, u *url.URL) (*Conn, error) {
	app, name := "", strings.Trim(u.Path, "/")
	if i := strings.LastIndex(name, "/"); i >= 0 {
		app, name = name[:i], name[i+1:]
	}
	if u.RawQuery != "" {
		name += "?" + u.RawQuery
	}
	c := newConn(rw)
	if _, _, err := handshake.DoClient(c.counted, false, false); err != nil {
		return nil, err
	}
	const allAudioCodecs, allVideoCodecs = 4071.0, 252.0
	_, err := c.call("connect", 1, amf0.Object{
		{Key: "app", Value: app},
		{Key: "flashVer", Value: "LNX 9,0,124,2"},
		{Key: "tcUrl", Value: u.Scheme + "://" + u.Host + "/" + app},
		{Key: "audioCodecs", Value: allAudioCodecs},
		{Key: "videoCodecs", Value: allVideoCodecs},
	})
	if err != nil {
		return nil, err
	}
	created, err := c.call("createStream", 2, nil)
	if err != nil {
		return nil, err
	}
	id := uint32(argument[float64](created, 1))
	const liveOrRecorded = -2000.0
	err = c.send(newCommand(bits.ReverseBytes32(id), "play", 0, nil, name, liveOrRecorded), &message.UserControlSetBufferLength{StreamID: id, BufferLength: 1000})
	if err != nil {
		return nil, err
	}
	return c, c.trust()
}

// call sends a command and returns its result.
func (c *Conn) call(name string, id int, object any) (command, error) {
	if err := c.send(newCommand(0, name, id, object)); err != nil {
		return command{}, err
	}
	for {
		m, err := c.read()
		if err != nil {
			return command{}, err
		}
		switch cmd := parseCommand(m); {
		case cmd.id == id && cmd.name == "_result":
			return cmd, nil
		case cmd.id == id && cmd.name == "_error":
			return command{}, errRefused
		}
	}
}

// statusError returns an error if an onStatus command ends the stream: io.EOF if it ends normally.
func statusError(cmd command) error {
	info := argument[amf0.Object](cmd, 1)
	if level, _ := info.GetString("level"); level == "error" {
		return errRefused
	}
	if code, _ := info.GetString("code"); code == "NetStream.Play.Stop" || code == "NetStream.Play.UnpublishNotify" {
		return io.EOF
	}
	return nil
}
