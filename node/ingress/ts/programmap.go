package ts

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/asticode/go-astits"

	"maille/node/ingress/av"
)

const tableHeaderSize, mapHeaderSize, streamHeaderSize, crcSize = 3, 12, 5, 4

// programMap is a PMT (section 2.4.4.8). Its fields point into the packet.
type programMap struct {
	section, header []byte
	streams         [][]byte
}

// parseProgramMap recognises a PMT by its table ID and its CRC. One that exceeds a packet, which takes more than ten streams,
// is not recognised.
func parseProgramMap(packet []byte) (m programMap, ok bool) {
	const tableID = 2
	b := unitStart(packet)
	if len(b) == 0 {
		return m, false
	}
	b = b[min(1+int(b[0]), len(b)):]
	if len(b) < mapHeaderSize || b[0] != tableID {
		return m, false
	}
	size, headerSize := tableHeaderSize+lengthAt(b[1:]), mapHeaderSize+lengthAt(b[10:])
	if size > len(b) || headerSize+crcSize > size || av.CRC32(math.MaxUint32, b[:size]) != 0 {
		return m, false
	}
	m.section, m.header = b[:size], b[:headerSize]
	for b = b[headerSize : size-crcSize]; len(b) >= streamHeaderSize; {
		n := min(streamHeaderSize+lengthAt(b[3:]), len(b))
		m.streams, b = append(m.streams, b[:n]), b[n:]
	}
	return m, true
}

// remove rewrites the packet without the given streams.
func (m programMap) remove(pids []int) {
	b := bytes.Clone(m.header)
	for _, s := range m.streams {
		if !slices.Contains(pids, pidAt(s[1:])) {
			b = append(b, s...)
		}
	}
	b[2] = byte(len(b) + crcSize - tableHeaderSize)
	b = binary.BigEndian.AppendUint32(b, av.CRC32(math.MaxUint32, b))
	copy(m.section, append(b, bytes.Repeat([]byte{0xff}, len(m.section)-len(b))...))
}

// isAudio reports whether an entry of a PMT is audio. A private stream has a descriptor that names its codec.
func isAudio(stream []byte) bool {
	const registration, ac3, eac3, dts = 0x05, 0x6a, 0x7a, 0x7b // ETSI EN 300 468 table 12
	for b := stream[streamHeaderSize:]; len(b) >= 2; b = b[min(2+int(b[1]), len(b)):] {
		if b[0] == ac3 || b[0] == eac3 || b[0] == dts ||
			b[0] == registration && len(b) >= 6 && slices.Contains([]string{"Opus", "BSSD", "AC-3", "EAC3"}, string(b[2:6])) {
			return true
		}
	}
	return astits.StreamType(stream[0]).IsAudio()
}
