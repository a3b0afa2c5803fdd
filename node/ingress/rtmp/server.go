package rtmp

import (
	"io"
	"strings"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/handshake"
	"github.com/bluenviron/gortmplib/pkg/message"
)

// Serve answers an encoder until it asks to publish (RTMP 1.0, section 7.3.1), and returns its stream key. The caller
// must then call Accept or Reject.
func Serve(rw io.ReadWriter) (c *Conn, key string, err error) {
	c = newConn(rw)
	rc4Key, _, err := handshake.DoServer(c.counted, false)
	if err != nil {
		return nil, "", err
	}
	if rc4Key != nil {
		return nil, "", ProtocolError("RTMPE is not supported")
	}
	key, err = c.awaitPublish()
	return c, key, err
}

func (c *Conn) awaitPublish() (key string, err error) {
	app := ""
	for {
		m, err := c.read()
		if err != nil {
			return "", err
		}
		switch cmd := parseCommand(m); cmd.name {
		case "connect":
			app, _ = argument[amf0.Object](cmd, 0).GetString("app")
			err = c.send(
				&message.SetWindowAckSize{Value: windowSize},
				&message.SetPeerBandwidth{Value: windowSize, Type: 2},
				&message.SetChunkSize{Value: ownChunkSize},
				newCommand(0, "_result", cmd.id,
					amf0.Object{{Key: "fmsVer", Value: "FMS/3,0,1,123"}, {Key: "capabilities", Value: 31.0}},
					append(status("status", "NetConnection.Connect.Success", "Connected."), amf0.ObjectEntry{Key: "objectEncoding", Value: 0.0})),
			)
		case "releaseStream":
			err = c.acknowledge(cmd)
		case "FCPublish": // not in the specification, but encoders that were built for Flash Media Server wait for this answer
			if err = c.acknowledge(cmd); err == nil {
				err = c.send(newCommand(0, "onFCPublish", 0, nil, status("status", "NetStream.Publish.Start", "Ready.")))
			}
		case "createStream":
			err = c.send(newCommand(0, "_result", cmd.id, nil, 1.0))
		case "publish":
			c.publishID = cmd.id
			return streamKey(app, argument[string](cmd, 1)), nil
		case "play":
			_ = c.send(newCommand(mediaStream, "onStatus", cmd.id, nil, status("error", "NetStream.Play.Failed", "This server only accepts streams.")))
			err = ProtocolError("the client asked to play a stream")
		}
		if err != nil {
			return "", err
		}
	}
}

// acknowledge answers a command that has no effect, unless its transaction ID is 0 (RTMP 1.0, section 7.2.1.2).
func (c *Conn) acknowledge(cmd command) error {
	if cmd.id == 0 {
		return nil
	}
	return c.send(newCommand(0, "_result", cmd.id, nil, nil))
}

// streamKey returns the last element of the URL's path. Encoders differ in how they split the path into an application
// and a stream name, and users paste the key into either.
func streamKey(app, name string) string {
	app, _, _ = strings.Cut(app, "?")
	name, _, _ = strings.Cut(name, "?")
	path := strings.TrimRight(app+"/"+name, "/")
	return strings.TrimSpace(path[strings.LastIndex(path, "/")+1:])
}

func status(level, code, description string) amf0.Object {
	return amf0.Object{{Key: "level", Value: level}, {Key: "code", Value: code}, {Key: "description", Value: description}}
}

// Accept lets the encoder start.
func (c *Conn) Accept() error {
	if err := c.trust(); err != nil {
		return err
	}
	return c.send(newCommand(mediaStream, "onStatus", c.publishID, nil, status("status", "NetStream.Publish.Start", "Publishing.")))
}

// Reject refuses the stream. OBS shows this code as an invalid stream key.
func (c *Conn) Reject() error {
	return c.send(newCommand(mediaStream, "onStatus", c.publishID, nil,
		status("error", "NetStream.Publish.BadName", "The stream was refused: the stream key is unknown or in use, or the server is busy.")))
}
