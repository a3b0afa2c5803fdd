package main

import (
	"encoding/binary"
	"maps"
	"slices"
	"testing"
)

func datagram(size int, first, second byte) []byte {
	return append([]byte{first, second}, make([]byte, size-2)...)
}

func udpPacket(from, to uint16, datagrams ...[]byte) []byte {
	b := make([]byte, 20+udpHeaderSize)
	b[0], b[9] = 0x45, udpProtocol
	binary.BigEndian.PutUint16(b[20:], from)
	binary.BigEndian.PutUint16(b[22:], to)
	return append(b, slices.Concat(datagrams...)...)
}

func TestDatagramsAreCountedByKindAndDirection(t *testing.T) {
	const media, link, client = 7882, 7883, 50000
	got, p := tally{}, ports{media, link}
	paddedVideo, feedback := datagram(900, 0xa0, 96), datagram(60, 0x8f, 205)
	got.add(udpPacket(media, client, paddedVideo, paddedVideo, feedback), len(paddedVideo), p)
	got.add(udpPacket(media, client, datagram(12+maxPaddingSize, 0xa0, 97)), 0, p)
	got.add(udpPacket(media, client, datagram(900, 0x80, 0x80|97)), 0, p)
	got.add(udpPacket(client, media, datagram(100, 0x80, 111)), 0, p)
	got.add(udpPacket(client, media, datagram(100, 0x80, 45)), 0, p)
	got.add(udpPacket(client, media, datagram(100, 0x83, 201)), 0, p)
	got.add(udpPacket(client, media, datagram(100, 0x81, 205)), 0, p)
	got.add(udpPacket(client, media, datagram(100, 0, 1)), 0, p)
	got.add(udpPacket(client, media, datagram(100, 23, 254)), 0, p)
	got.add(udpPacket(link, link, datagram(200, 0x40, 0)), 100, p)
	got.add(udpPacket(client, 53, datagram(100, 0x80, 111)), 0, p)
	want := tally{
		"out: RTP video": 2, "out: RTCP transport feedback": 1, "out: RTP padding": 1, "out: RTP retransmission": 1,
		"in: RTP audio": 1, "in: RTP payload type 45": 1, "in: RTCP receiver report": 1, "in: RTCP NACK": 1,
		"in: STUN": 1, "in: DTLS": 1, "link datagrams, in and out": 2, "passes through the network stack to clients": 3,
	}
	if !maps.Equal(got, want) {
		t.Errorf("counted %v, want %v", got, want)
	}
}
