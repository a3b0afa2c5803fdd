// Package rtc connects WebRTC clients to the relay. An Engine owns the
// node's media sockets, and each client has one or two Peers that use them. A track that a client publishes becomes a
// relay track with the peer as its Source. Each subscription is a Subscriber: a Sink of that track that selects a
// layer, rewrites sequence numbers and encrypts.
//
// Signalling input (SDP and candidates) is size-limited and validated first, by package sdp. This package negotiates
// the media sections: codecs, header extensions and streams. All sections share one transport, which is composed of
// package icelite and pion's DTLS, SCTP and data channel packages. RTP and RTCP go through package rtpio, using the keys
// exported from the DTLS handshake and the path that ICE selected. The handshake is DTLS 1.3 with a post-quantum key
// exchange if the client supports it (keyexchange.go).
//
// The protocol has two modes. In the first, a client has two Peers: an Uplink, on which the client makes the offers,
// and a Downlink, on which the node makes them. In the second, it has a single Duplex, on which the client makes all
// offers. A new subscription then waits for a section in the client's offer, and the node requests another offer when
// it needs one. A WHIP or WHEP client offers only once (Options.OneOffer), so successive tracks reuse the sections of
// that offer.
//
// A Peer survives the loss of its network path. If ICE fails or the client's TCP connection closes, packets are lost
// until ICE is restarted. A Peer closes, and notifies its handler, when the client closes its SCTP association or DTLS
// session, when the DTLS handshake fails, when the client exceeds a per-connection limit, or when the node cannot
// create an offer.
//
// To save round trips, DTLS needs no cookie exchange, and with Chrome it starts at the first ICE check. Media follows
// the path on which the client's traffic arrives, so it continues with the first check after a NAT rebinding. For
// libwebrtc clients, the packets of a frame are padded to equal sizes, so that the kernel can send them as one message.
//
// # Congestion and loss
//
//   - On a congested downlink, the node estimates the bandwidth from transport-cc feedback, switches to lower video
//     layers and paces video packets. It probes with padding to switch back up. A screen keeps its layer through
//     bursts.
//   - Random downlink loss of up to 20% (10% without transport-cc) does not cause a switch to a lower layer.
//     Retransmissions are sent up to three times. From 60 ms RTT, the last packet of each frame is also sent twice if
//     the client has RTX and spare bandwidth.
//   - Under random uplink loss, the node repeats its NACKs for video every 10 ms if the publisher uses libwebrtc, which
//     retransmits a packet at most once per round trip.
//   - After repeated slow repairs on any hop, the node asks a libwebrtc subscriber to buffer that video for up to 150
//     ms, or 320 ms under heavy loss (the playout-delay extension). The built-in page delays the audio to match.
//   - After an outage, the node restores its bandwidth estimate, and repairs large losses older than 1 s with a
//     keyframe.
//   - A publisher gets transport-cc feedback every 200 ms while its uplink is steady. After packet loss, 20 ms of
//     queueing or the start of a stream, it gets feedback every 50 ms for 10 s.
//   - On a congested uplink, send times (abs-send-time) distinguish a queue from a busy computer. For the first 1.5 s,
//     transport-cc feedback to a simulcast publisher omits losses, whose retransmission would delay the lowest layer.
//     If the queue persists and audio is at least 10% of the traffic, the node caps the publisher's video with REMB,
//     because Chromium allocates its entire bandwidth estimate to video even though audio uses the same uplink.
//   - When that congestion ends, the node lifts the cap. It asks a publisher below half of its former bitrate to
//     renegotiate, which makes libwebrtc probe. An SDK with two peer connections or more than 128 m-lines recovers
//     slowly by itself.
package rtc
