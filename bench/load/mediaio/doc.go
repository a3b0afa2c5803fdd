// Package mediaio lets one goroutine read the media of hundreds of participants. Each participant has a complete WebRTC
// connection, but media bypasses its pion stack: Socket withholds RTP from pion, and Keys decrypts it.
package mediaio
