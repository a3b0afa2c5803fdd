package rtpio

import (
	"encoding/binary"

	"maille/relay/udp"
)

// Alive tells ICE that the client is still there if media has arrived from it since the previous call. ICE never sees
// media, and closes a connection that sends no connectivity checks. ffmpeg 8.0 sends none once it is connected, and
// older versions of GStreamer send one every 25 s. Alive injects a STUN binding indication from the client's address
// (RFC 8445 section 11).
func (c *Client) Alive() {
	c.mu.Lock()
	heard := c.active
	c.active = false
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
