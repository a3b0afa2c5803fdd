// Package link implements the connection between two nodes. A session with a peer carries media in QUIC DATAGRAM
// frames, and all other traffic in ordered channels.
//
// A node requests a track from its peer with Session.Pull. The peer attaches an outStream to the track as an additional
// relay.Sink, and the packets are pushed into a local track on the requesting node. Messages on the ordered channels
// are opaque to this package.
//
// The channels use the control connection, which has QUIC's ordinary congestion control. Media uses one or more other
// connections (lanes.go, spread.go), whose rate the link controls itself (package quicio).
//
// Send path:
//   - outStream.Push (outstream.go) adds the packet to the session's queue (queue.go). On a busy node, small video then
//     waits for the node's relay.Cadence, or for other packets, because a wake-up costs more than several datagrams.
//     The cadence beats every 6 to 8 ms. Audio and higher layers do not wait.
//   - Session.bundle (bundler.go) packs queued packets into datagrams, at the rate that pacing.go allows.
//   - lane.write (lane.go) passes them to QUIC.
//
// Receive path:
//   - lane.read (lane.go) takes the datagrams that QUIC has decrypted.
//   - lane.receive (receive.go) unpacks each one, and any lost datagrams that it recovers (package fec).
//   - Upstream.receivePacket (upstream.go) detects losses and duplicates (package repair) and pushes the packet into
//     the track.
//
// The receiver reports which datagrams arrived and requests repairs, that is, retransmissions of lost packets
// (feedback.go). Package path estimates the path's capacity from these reports. The sender adjusts the link's rate
// limit, the datagram size, the redundancy of audio (audiocopies.go), forward error correction (parity.go), and the set
// of layers that it sends (shed.go).
//
// When the network path to a peer fails, package detour finds another one below QUIC (route.go).
//
// Queues and request budgets grow with the link's packet rate, up to fixed maximums (capacity.go).
//
// A peer that reads slowly never ends a session. A full channel refuses further messages or blocks its sender
// (channels.go), and control messages are coalesced per stream (controlqueue.go).
//
// An endpoint runs one goroutine that accepts connections, one for its routes, and one for each peer. A session runs
// the goroutines started by Session.run, one per ordered channel in each direction, one per room whose tracks are being
// opened, and two per lane. All of them exit before Handler.Down is called.
//
// A panic ends its session with fault.ErrPanic, and the dialing node reconnects. A panic in Handler.Message only loses
// that message, and one in Handler.Serve refuses that track.
//
// # Rate control
//
// QUIC's usual congestion control would slow down at every lost packet. RFC 9002 section 7 allows a sender its own
// controller. This one reacts as follows:
//   - Under random loss, it keeps its rate and repairs the loss.
//   - Above 25 ms of queueing delay, it limits the rate to what arrives, and raises the limit slowly.
//   - If loss follows the slowest datagrams, it assumes a shallow buffer, lowers the limit by 15% per round trip, and
//     sends smaller bursts.
//   - After more than 10% loss for a second, it tries a limit for 1.4 s, and keeps it only if the loss falls, as behind
//     a policer.
//   - If packets overtake each other by up to 100 ms, it accepts each one once, and waits that long before it repairs a
//     loss.
//   - If the delay rises, and stays level although the link slows down, it assumes a longer path and returns to its
//     former rate.
//   - After a minute without congestion, it removes its rate limit.
//   - If only large datagrams are lost, it sends smaller ones. Full-size packets fit an MTU of 1,280 with IPv6, and
//     QUIC needs 1,228 with IPv4.
//   - After 1.2 s without a reply, it closes the link and dials again.
//
// To use several cores, a link adds a media connection for every 5,000 datagrams per second, up to four. They share one
// UDP flow, and a congested link uses only one of them. For every 190 Mbit/s, it adds a connection with a source port
// of its own, up to seven.
//
// All media connections share one rate limit. A track changes between them only between frames, so its packets stay in
// order. The sender has only two stages, packing and encryption, because splitting it further would reorder packets.
//
// # Redundancy
//
// A retransmission takes a round trip, which is a visible freeze on a long link, so a lossy link adds redundancy.
//
// Each audio packet is sent twice above 2% loss, and three times above 10%. FEC for video and retransmissions starts at
// 0.02% loss if the RTT is at least 50 ms, and stops after 10 s without loss, so it cannot cover the first loss on a
// clean link. Parity covers all of a link's tracks together, so a busier link recovers sooner. A busy link adds 14%
// parity at 1% loss.
//
// All redundancy shares a budget of 28%, which it exceeds if much of the traffic is audio or the loss is heavy. Parity
// never exceeds 50%, and only uses bandwidth that the requested video leaves free.
package link

import (
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"maille/relay"
	"maille/relay/fault"
	"maille/relay/track"
)

// ALPN identifies the protocol in the TLS handshake between nodes.
const ALPN = "maille-link/1"

// version is the protocol version that this package implements.
const version = 1

// Limits on the memory that a peer, even a compromised one, can make this node allocate.
const (
	maxStreams         = 8192    // tracks pulled by each side of a session
	maxChannels        = 4096    // concurrent ordered channels per side; a room needs two
	maxMessage         = 4 << 20 // bytes per channel message; fits a roster of 150 participants with metadata
	maxControl         = 64 << 10
	maxHello           = 4 << 10
	maxName            = 256
	maxPerTrack        = 4   // streams per track: the current one and its replacements
	maxWaitingSessions = 4   // new sessions per peer waiting for the old one to end
	maxHandshakes      = 256 // accepted connections that have not sent a hello yet
	channelBytes       = 8 << 20
	channelsBytes      = 64 << 20 // total across all channels of a session
	channelQueue       = 4096     // messages per channel
	handshakeTimeout   = 5 * time.Second
)

// Liveness timing. Gossip does not detect the failure of a single network path, so each session probes its peer.
const (
	probeInterval = 200 * time.Millisecond
	// A peer is declared down after downTimeout plus one probe interval of silence. After an outage that lasts
	// downTimeout, both nodes send a probe within that extra interval, so a recovered path is detected in time
	// regardless of its RTT.
	downTimeout = time.Second
	// After quietThreshold of silence, the peer is probed every quietProbeInterval. At 33% packet loss, all five
	// regular probes in a second, or their replies, can be lost.
	quietThreshold     = 400 * time.Millisecond
	quietProbeInterval = 50 * time.Millisecond
)

// Config configures an endpoint. Self, Conn, TLS and Handler are required.
type Config struct {
	// Self is this node's name, as it appears in its certificate.
	Self string
	// Conn is the socket shared by all links. The endpoint reads from it until Close is called, but does not close it.
	Conn    net.PacketConn
	TLS     Identity
	Handler Handler
	Log     *slog.Logger
	// ListenAnyPort opens another socket on the same address, for an additional connection of a busy link or for a
	// link whose usual flow is dropped. If it is nil, all packets use Conn.
	ListenAnyPort func() (net.PacketConn, error)
	// Now returns the wall clock time that peers compare with theirs. It defaults to time.Now.
	Now func() time.Time
	// Rerouted is called when the route of a session has changed. It may be nil, and must not block.
	Rerouted func(*Session)
	// Tunnel takes over a connection that a peer has opened with Session.Tunnel. It may be nil, and must not block.
	Tunnel func(net.Conn)
	// MayIdle reports whether the link to a peer may be probed less often while it is not in use (idle.go). It is called
	// several times a second for each peer, and must not block. If it is nil, no link may.
	MayIdle func(peer string) bool
	// Cadence says when to send small video. If it is nil, that is sent immediately.
	Cadence *relay.Cadence
	// Faults recovers the panics of sessions and of the Handler. It may be nil.
	Faults *fault.Monitor
}

// Identity provides TLS configurations that require and verify the peer's certificate, and extracts the node name from
// that certificate.
type Identity interface {
	ServerTLS(alpn ...string) *tls.Config
	ClientTLS(peer string, alpn ...string) *tls.Config
	PeerName(tls.ConnectionState) (string, error)
}

// Handler receives session events. Up is the first call for a session, and no other call starts until it has returned.
// Down is the last call, and starts after all others have returned. Down is called before Up is called for the next
// session with the same peer. Methods must not block waiting for the session to end.
type Handler interface {
	Up(s *Session)
	// Down is called after the session and all its Upstreams have ended.
	Down(s *Session, err error)
	// Message delivers one message. Messages on the same channel are delivered one at a time, in the order in which
	// they were sent; different channels deliver concurrently. The callee owns msg.
	Message(s *Session, channel string, msg []byte)
	// Serve returns the track that a peer has requested. Returning an error refuses the request and sends the error
	// text to the peer. Further requests for tracks in the same room wait until Serve returns.
	Serve(s *Session, ref TrackRef) (*track.Track, error)
}

// TrackRef identifies a track.
type TrackRef struct {
	Room string
	ID   relay.TrackID
}
