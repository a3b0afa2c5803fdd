// Package rtc connects WebRTC clients to the relay. An Engine owns the
// node's media sockets, and each client has one or two Peers that use them. A track that a client publishes becomes a
// relay track with the peer as its Source. Each subscription is a Subscriber: a Sink of that track that selects a
// layer, rewrites sequence numbers and encrypts.
//
// Signalling input (SDP and candidates) is size-limited and validated first, by package sdp. This package negotiates
// the media sections: codecs, header extensions and streams. All sections share one transport, which is composed of
// package icelite and pion's DTLS, SCTP and data channel packages. RTP and RTCP go through package rtpio, using the keys
// exported from the DTLS handshake and the path that ICE selected.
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
package rtc
