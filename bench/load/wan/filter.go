package wan

import "encoding/binary"

// Filter selects the packets that a path drops.
type Filter uint8

// The filters.
const (
	Nothing Filter = iota
	Everything
	// NodeUDP is all UDP except the media of clients.
	NodeUDP
	// FixedPorts is UDP between two non-ephemeral ports, such as the link ports of two nodes.
	FixedPorts
)

const (
	// firstEphemeralPort is the start of Linux's default ip_local_port_range.
	firstEphemeralPort = 32768
	// mediaPort is the default of ports.media_udp.
	mediaPort = 7882
)

// matches takes an IP packet that has a complete header.
func (f Filter) matches(packet []byte) bool {
	if f == Nothing || f == Everything {
		return f == Everything
	}
	const udp, portsSize = 17, 4
	protocol, headerSize := packet[9], int(packet[0]&0xf)*4
	if packet[0]>>4 == 6 {
		protocol, headerSize = packet[6], 40
	}
	if protocol != udp || len(packet) < headerSize+portsSize {
		return false
	}
	from, to := binary.BigEndian.Uint16(packet[headerSize:]), binary.BigEndian.Uint16(packet[headerSize+2:])
	return f == NodeUDP && from != mediaPort && to != mediaPort || max(from, to) < firstEphemeralPort
}
