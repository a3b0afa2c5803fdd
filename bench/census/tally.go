package main

import (
	"encoding/binary"
	"fmt"
	"slices"

	"maille/relay/packet"
)

// tally holds counts by name.
type tally map[string]int

// ports are a server's UDP ports.
type ports struct{ media, link uint16 }

const (
	udpProtocol   = 17
	udpHeaderSize = 8
	// maxPaddingSize is the largest encrypted payload that consists of padding alone: 255 bytes (RFC 3550 section 5.1)
	// and an authentication tag.
	maxPaddingSize = 255 + 16
)

// add counts the datagrams in an IPv4 packet. segmentSize is 0 unless the packet is a batched send.
func (t tally) add(ip []byte, segmentSize int, p ports) {
	const protocolOffset = 9
	headerSize := 4 * int(ip[0]&0xf)
	if ip[0]>>4 != 4 || len(ip) <= max(headerSize, protocolOffset)+udpHeaderSize || ip[protocolOffset] != udpProtocol {
		return
	}
	from, to := binary.BigEndian.Uint16(ip[headerSize:]), binary.BigEndian.Uint16(ip[headerSize+2:])
	payload := ip[headerSize+udpHeaderSize:]
	if segmentSize == 0 {
		segmentSize = len(payload)
	}
	for datagram := range slices.Chunk(payload, segmentSize) {
		switch {
		case from == p.media:
			t["out: "+kind(datagram)]++
		case to == p.media:
			t["in: "+kind(datagram)]++
		case from == p.link || to == p.link:
			t["link datagrams, in and out"]++
		}
	}
	if from == p.media {
		t["passes through the network stack to clients"]++
	}
}

// rtcpNames holds the names of RTCP packets by type and, for feedback, by format (RFC 4585 section 6.1).
var rtcpNames = map[[2]byte]string{
	{200}: "sender report", {201}: "receiver report", {202}: "source description", {207}: "extended report",
	{205, 1}: "NACK", {205, 15}: "transport feedback", {206, 1}: "PLI", {206, 4}: "FIR", {206, 15}: "REMB",
}

// rtpNames holds the payload types that the load tester negotiates for Opus, RED and VP8.
var rtpNames = map[byte]string{111: "audio", 63: "audio", 96: "video", 97: "retransmission"}

// kind names a client's datagram (RFC 7983 section 7, RFC 5761 section 4).
func kind(b []byte) string {
	switch {
	case b[0] < 4:
		return "STUN"
	case b[0] >= 20 && b[0] < 64:
		return "DTLS"
	case b[0]>>6 != 2 || len(b) < 2:
		return "unknown"
	case b[1] >= 192 && b[1] < 224:
		key := [2]byte{b[1]}
		if b[1] == 205 || b[1] == 206 {
			key[1] = b[0] & 0x1f
		}
		if name, ok := rtcpNames[key]; ok {
			return "RTCP " + name
		}
		return fmt.Sprintf("RTCP type %d, format %d", key[0], key[1])
	}
	const paddingFlag = 0x20
	headerSize, err := packet.HeaderLen(b)
	if err == nil && b[0]&paddingFlag != 0 && len(b)-headerSize <= maxPaddingSize {
		return "RTP padding"
	}
	if name, ok := rtpNames[b[1]&0x7f]; ok {
		return "RTP " + name
	}
	return fmt.Sprintf("RTP payload type %d", b[1]&0x7f)
}
