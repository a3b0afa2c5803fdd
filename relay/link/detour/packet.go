package detour

import (
	"encoding/binary"
	"hash/fnv"

	"maille/relay/link/quicio"
)

// A packet starts with a type and a node ID. The types leave the two highest bits clear, which no QUIC packet does
// (RFC 9000 section 17), so releases that do not know them discard the packet.
const (
	typeTo   = 1 // to a transit node; the ID is the destination's
	typeFrom = 2 // to the destination; the ID is the origin's

	// headerSize fits between a link's largest packet and the IPv6 minimum MTU.
	headerSize = 5
)

// The rest is a QUIC packet, or one of these types and a random number that the reply repeats. Only a host that has
// seen the ping can therefore make a route appear to work.
const (
	typePing = 3
	typePong = 4

	pingSize = 9
	// largePingSize gives a packet of the size that QUIC needs. The reply is not padded, so it tests one direction.
	largePingSize = quicio.MinPacketSize - headerSize
)

// nodeID is a hash of a node's name. If two names had the same ID, one of them could not use detours.
type nodeID uint32

func idOf(name string) nodeID {
	h := fnv.New32a()
	_, _ = h.Write([]byte(name))
	return nodeID(h.Sum32())
}

func header(kind byte, id nodeID) []byte {
	return binary.BigEndian.AppendUint32([]byte{kind}, uint32(id))
}

func ping(nonce uint64, size size) []byte {
	b := make([]byte, size)
	b[0] = typePing
	binary.BigEndian.PutUint64(b[1:], nonce)
	return b
}
