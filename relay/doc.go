// Package relay defines the core types of the media plane: tracks, packets, the Source that supplies a track and the
// Sinks that receive it. It has no knowledge of rooms, users, Raft or WebRTC.
//
// # Packet path
//
// From the publishing client to its node:
//
//  1. node/rtc/rtpio/client.go: Client.Take decrypts an SRTP datagram that the media server has read.
//  2. node/rtc/reader.go: reader.Take receives each packet of one SSRC, after fromClient.Assign has matched the SSRC
//     to a published track. It parses the RTP header (package packet) and identifies the packet's layer, keyframes and
//     frame starts (package codec).
//  3. track/track.go: Track.Push stores the packet for retransmission and delivers it, without copying, to every Sink
//     that wants its layer.
//
// From one node to another over a link, which is also a Sink:
//
//  4. link/outstream.go: outStream.Push adds the packet to the link's send queue.
//  5. link/bundler.go: Session.bundle packs queued packets into datagrams, which travel in QUIC DATAGRAM frames.
//  6. link/lane.go: lane.read takes the datagrams from QUIC on the receiving node.
//  7. link/receive.go: lane.receive unpacks each datagram.
//  8. link/upstream.go: Upstream.receivePacket discards duplicates, requests retransmission of lost packets and pushes
//     the packet to that node's track, as in step 3.
//
// From a node to a subscribing client:
//
//  9. node/rtc/send.go: Subscriber.Push drops the packet if the client is receiving a different layer (package layer).
//     Otherwise it writes a new header with this client's sequence number and timestamp (package rewrite).
//  10. node/rtc/rtpio/outbox.go: Client.Send encrypts the packet, which is then sent in a batch with the packets queued
//     for other clients.
//
// Packets keep the publisher's sequence numbers and timestamps until step 9, so any node can answer a NACK from its own
// stored packets.
//
// # Feedback
//
// Requests travel in the opposite direction, from each Sink to the track and then to its Source, which is a client or a
// link:
//
//   - Layers: a track requests from its Source the layers that at least one Sink wants.
//   - Keyframes: a track merges requests for the same keyframe from all its Sinks into one.
//   - NACKs: a track forwards a NACK only if it has not stored the packet.
//
// Each client reports the arrival times of the packets sent to it (package twcc). Package bwe uses these reports to
// estimate the client's bandwidth, and package allocate divides that bandwidth among the client's video tracks.
//
// # Panics
//
// One goroutine often runs these steps for many clients. A panic (package fault) fails only the owner of the step:
// the publishing client in steps 1 and 2, the link session in steps 4 to 8, and the subscribing client in steps 9 and
// 10. Track.Push detaches a Sink that panics and continues with the next one (track/fault.go). Code on this path
// therefore defers the release of its locks.
package relay
