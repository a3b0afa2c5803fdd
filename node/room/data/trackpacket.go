package data

import (
	"encoding/binary"
	"sync"
	"time"
)

// A data track is a stream of frames. The publisher and each subscriber refer to it by their own handle, so the node
// rewrites the handle in every packet. These functions run once per packet and do not allocate.

const (
	headerSize = 12 // fixed header, excluding extensions
	// maxTrackPacket is the maximum packet size in bytes. Clients split frames into packets of 16,000 bytes.
	maxTrackPacket = 20_000
	maxVersion     = 0
)

type trackHeader struct {
	Handle, Frame uint16
}

func readHeader(b []byte) (h trackHeader, ok bool) {
	if len(b) < headerSize || len(b) > maxTrackPacket || b[0]>>5 > maxVersion {
		return h, false
	}
	if b[0]&(1<<2) != 0 {
		// The extension length is the number of 4-byte words minus one, and includes the length field itself.
		if len(b) < headerSize+2 || headerSize+4*(int(binary.BigEndian.Uint16(b[headerSize:]))+1) > len(b) {
			return h, false
		}
	}
	h = trackHeader{Handle: binary.BigEndian.Uint16(b[2:]), Frame: binary.BigEndian.Uint16(b[6:])}
	return h, h.Handle != 0
}

func setHandle(b []byte, handle uint16) { binary.BigEndian.PutUint16(b[2:], handle) }

// frameGate limits the frame rate by passing or dropping whole frames. The zero value passes all frames.
type frameGate struct {
	mu       sync.Mutex // guards the fields below; old and new routes can deliver concurrently
	interval time.Duration
	due      time.Time // when the next frame can pass
	frame    uint16
	started  bool
	open     bool // whether the current frame is being passed
}

// lateFrames is the number of frames by which a packet may lag behind the newest frame and still be treated as late.
const lateFrames = 64

// Set sets the limit in frames per second. Zero disables the limit.
func (g *frameGate) Set(fps uint32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.interval = 0
	if fps > 0 {
		g.interval = time.Second / time.Duration(fps)
	}
}

func (g *frameGate) Pass(frame uint16, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.interval == 0:
		return true
	case g.started && frame == g.frame:
		return g.open
	case g.started && g.frame-frame < lateFrames:
		return false
	}
	g.started, g.frame = true, frame
	if g.open = !now.Before(g.due); g.open {
		// A frame that is late by less than an interval does not delay the next one.
		if g.due.Before(now.Add(-g.interval)) {
			g.due = now
		}
		g.due = g.due.Add(g.interval)
	}
	return g.open
}
