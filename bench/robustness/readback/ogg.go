package readback

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"
)

const (
	oggMagic = "OggS"
	// Offsets in a page header (RFC 3533 section 6).
	oggFlags, oggGranule, oggSegments = 5, 6, 26
	oggLastPage                       = 4
	// opusHeaderPackets precede the audio (RFC 7845 section 3).
	opusHeaderPackets = 2
	opusRate          = 48000
)

// readOgg parses an Ogg Opus file. Like a player, it derives each packet's time from the durations of the earlier ones.
func (m *Media) readOgg(b []byte) error {
	var packet []byte
	var offset time.Duration
	for packets, last := 0, false; !last; {
		if len(b) <= oggSegments || !bytes.HasPrefix(b, []byte(oggMagic)) {
			return errTruncated
		}
		start := oggSegments + 1 + int(b[oggSegments])
		if len(b) < start {
			return errTruncated
		}
		last = b[oggFlags]&oggLastPage != 0
		m.Duration = time.Duration(binary.LittleEndian.Uint64(b[oggGranule:])) * time.Second / opusRate
		lacing := b[oggSegments+1 : start]
		b = b[start:]
		for _, size := range lacing {
			if len(b) < int(size) {
				return errTruncated
			}
			packet, b = append(packet, b[:size]...), b[size:]
			if size == 255 { // the packet continues
				continue
			}
			if packets++; packets > opusHeaderPackets && len(packet) > 0 {
				m.add(packet, offset)
				offset += opusDuration(packet)
			}
			packet = packet[:0]
		}
	}
	if (offset - m.Duration).Abs() > durationTolerance {
		return fmt.Errorf("the packets last %v, but the last page says %v", offset, m.Duration)
	}
	return nil
}

// opusDuration returns the duration of a packet that has one frame (RFC 6716 section 3.1).
func opusDuration(packet []byte) time.Duration {
	const ms = time.Millisecond
	switch config := packet[0] >> 3; {
	case config < 12:
		return max(10*ms, time.Duration(config%4)*20*ms)
	case config < 16:
		return 10 * ms << (config % 2)
	default:
		return 2500 * time.Microsecond << (config % 4)
	}
}
