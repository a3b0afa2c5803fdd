// Package relay defines what the media plane is made of: tracks, packets, the Source that a track
// comes from and the Sinks that it goes to. It knows no rooms, users, Raft or WebRTC.
//
// # The way of a packet
//
// From the client that publishes it to the node of that client:
//
//  1. node/media/client.go: Client.Take decrypts a datagram that the media server has read (SRTP).
//  2. node/rtc/reader.go: reader.Take gets each packet of one SSRC, once fromClient.Assign has
//     found its published track. It reads the RTP header (package packet), and finds the layer,
//     keyframes and the first packet of a frame (package codec).
//  3. track/track.go: Track.Push stores the packet for retransmissions. Then it passes the packet
//     to every Sink that wants its layer, without copying it.
//
// Over a link to another node, whose links are Sinks too:
//
//  4. link/outstream.go: outStream.Push puts the packet into the queue of the link.
//  5. link/bundler.go: Session.bundle packs the queue into datagrams, and sends several at once,
//     encrypted.
//  6. link/directreceive.go: directReceiver.run decrypts them on the other node.
//  7. link/receive.go: Session.receive unpacks one.
//  8. link/upstream.go: Upstream.receiveFrame removes duplicates, requests what was lost, and
//     pushes the packet into the track of that node, as in step 3.
//
// From a node to a client that subscribes:
//
//  9. node/rtc/send.go: Subscriber.Push drops the packet if the client gets another layer (package
//     layer). Else it writes a header with the numbers of this client (package rewrite).
//  10. node/media/outbox.go: Client.Send encrypts it. It leaves together with what waits for other clients.
//
// The header keeps the publisher's sequence numbers and timestamps up to step 9, so every node can
// answer a NACK from the packets that it has stored.
//
// # Feedback
//
// Requests go the opposite way, from each Sink to the track and from there to its Source, which is
// a client or a link:
//
//   - Layers: a track asks its Source for those that at least one Sink wants.
//   - Keyframes: a track forwards one request for all Sinks that need the same one.
//   - NACKs: a track forwards only those for packets that it has not stored.
//
// A client reports when its packets arrived (package twcc). From that, package bwe estimates the
// rate of its path, and package allocate divides the rate among the videos of this client.
package relay
