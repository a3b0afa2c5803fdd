// Package ts hides the audio that a live MPEG-TS stream (ISO 13818-1) announces but does not carry, as from an encoder
// without a microphone. ffmpeg would wait for that audio, and then fail. The package does no I/O.
package ts

import (
	"bytes"
	"slices"
	"time"
)

const (
	packetSize = 188
	syncByte   = 0x47
	// audioTimeout is how long the start of a stream is held back for audio. Muxers delay audio by up to 1 s.
	audioTimeout = 2 * time.Second
	// maxHeldSize limits what is held back, in bytes. It holds audioTimeout at 64 Mbit/s.
	maxHeldSize = 16 << 20
)

// Filter passes a stream through, and edits its program map. The zero value is ready to use.
type Filter struct {
	held    []byte
	scanned int // bytes of held
	since   time.Time
	flowing bool

	audio  []int // the PIDs in the latest program map
	seen   [1 << 13]bool
	hidden []int
}

// Write adds data, which may be the last, and returns what can be passed on. If restart is true, a stream without audio now
// has some, and later results need a new demuxer.
func (f *Filter) Write(data []byte, last bool, now time.Time) (out []byte, restart bool) {
	if f.since.IsZero() {
		f.since = now
	}
	f.held = append(f.held, data...)
	f.scanned += eachPacket(f.held[f.scanned:], f.observe)
	seen := func(pid int) bool { return f.seen[pid] }
	if !f.flowing {
		f.hidden = slices.DeleteFunc(slices.Clone(f.audio), seen)
		f.flowing = last || f.audio != nil && len(f.hidden) == 0 ||
			now.Sub(f.since) >= audioTimeout || len(f.held) >= maxHeldSize
		if !f.flowing {
			return nil, false
		}
	}
	if len(f.hidden) == len(f.audio) && slices.ContainsFunc(f.hidden, seen) {
		f.hidden = slices.DeleteFunc(f.hidden, seen)
		return nil, true
	}
	out, f.held, f.scanned = f.held[:f.scanned], bytes.Clone(f.held[f.scanned:]), 0
	if len(f.hidden) > 0 {
		eachPacket(out, func(packet []byte) {
			if m, ok := parseProgramMap(packet); ok {
				m.remove(f.hidden)
			}
		})
	}
	return out, false
}

func (f *Filter) observe(packet []byte) {
	if bytes.HasPrefix(unitStart(packet), []byte{0, 0, 1}) { // a PES packet
		f.seen[pidAt(packet[1:])] = true
	} else if m, ok := parseProgramMap(packet); ok {
		f.audio = []int{}
		for _, s := range m.streams {
			if isAudio(s) {
				f.audio = append(f.audio, pidAt(s[1:]))
			}
		}
	}
}

// eachPacket visits the complete packets in b, and returns the number of bytes that it has consumed.
func eachPacket(b []byte, visit func([]byte)) (n int) {
	for len(b)-n >= packetSize {
		if b[n] != syncByte {
			n++
			continue
		}
		visit(b[n : n+packetSize])
		n += packetSize
	}
	return n
}

// unitStart returns the payload of a packet that starts a table or a PES packet, and otherwise nil (section 2.4.3.2).
func unitStart(packet []byte) []byte {
	const startFlag, adaptationFlag = 0x40, 0x20
	switch {
	case packet[1]&startFlag == 0:
		return nil
	case packet[3]&adaptationFlag != 0:
		return packet[min(5+int(packet[4]), packetSize):]
	}
	return packet[4:]
}

func pidAt(b []byte) int    { return int(b[0]&0x1f)<<8 | int(b[1]) }
func lengthAt(b []byte) int { return int(b[0]&0x0f)<<8 | int(b[1]) }
