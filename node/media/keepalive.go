package media

import (
	"encoding/binary"

	"maille/relay/udp"
)

// Alive reports the client to ICE if media came from it since the last call. ICE sees no media,
// and ends a connection without checks. ffmpeg 8.0 sends none once it is connected, and older
// versions of GStreamer one in 25 s. The report is a STUN binding indication from the client's
// address (RFC 8445 section 11).
func (c *Client) Alive() {
	c.mu.Lock()
	heard := c.heard
	c.heard = false
	c.mu.Unlock()
	if r := c.route.Load(); heard && r != nil && r.Over == nil {
		c.server.rest.put(&udp.Datagram{B: indication, From: r.To})
	}
}

// indication is a STUN header without attributes (RFC 8489 section 5).
var indication = func() []byte {
	b := make([]byte, 20)
	binary.BigEndian.PutUint16(b, 0x0011)
	binary.BigEndian.PutUint32(b[4:], 0x2112A442)
	return b
}()
