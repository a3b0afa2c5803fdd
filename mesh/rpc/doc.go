// Package rpc implements the server and client sides of a node's cluster port. A single TLS listener carries both gRPC
// and Raft between nodes, and distinguishes them by ALPN.
//
// The Mux completes the TLS handshake before handing over a connection, so Raft only receives connections from this
// cluster's nodes, and gRPC only from its nodes and operators. gRPC handlers get the caller's name from PeerFrom. A
// client specifies the node it is dialling and rejects any other server.
package rpc

import "time"

// ALPN protocols of the cluster port.
const (
	ALPNGRPC = "maille-grpc/1"
	ALPNRaft = "maille-raft/1"
)

const (
	// handshakeTimeout is long enough for the two round trips of a handshake on a lossy intercontinental path.
	handshakeTimeout = 5 * time.Second
	// maxHandshakes limits concurrent handshakes. The limit is far above the number needed even when all nodes in a
	// cluster restart simultaneously.
	maxHandshakes = 128
	// maxHandshakesPerHost prevents a single address from exhausting maxHandshakes with stalled connections.
	maxHandshakesPerHost = 32
	// maxQueued limits the number of connections waiting to be accepted by gRPC or Raft.
	maxQueued = 64

	// MaxMessage is the maximum size of a gRPC message, in bytes. The largest messages are proxied signalling messages,
	// and the limit is several times the size of the largest SDP that nodes accept.
	MaxMessage = 4 << 20
	// maxStreams limits the concurrent streams from one node. Each client with proxied signalling uses one stream, and
	// a node serves a few thousand clients.
	maxStreams = 8192
	// maxHeaderSize is the maximum size of a call's metadata, in bytes. Nodes send very little metadata.
	maxHeaderSize = 16 << 10

	// A peer that disappears without closing its connection is detected after one ping interval plus pingTimeout. gRPC
	// does not let clients ping more often than every 10 s.
	serverPingInterval = 5 * time.Second
	clientPingInterval = 10 * time.Second
	pingTimeout        = 3 * time.Second
	// minPingInterval is the shortest client ping interval that a server tolerates.
	minPingInterval = clientPingInterval / 2

	// The reconnect backoff grows from minBackoff to maxBackoff.
	minBackoff = 100 * time.Millisecond
	maxBackoff = 3 * time.Second
)
