// Package signal serves LiveKit's signalling WebSocket and converts its frames to typed messages.
//
// Handler validates a request fully before the upgrade, because that is the only point at which a rejection can reach
// the page as an HTTP status and message. Host then returns the Session that the join belongs to. The Session reads
// requests from the socket and writes responses to it. This package handles framing, JSON and protobuf encoding, pings,
// and the limits on what a client may send or leave unread. The built-in page can also open its socket before it has a
// token (prepared.go). On Join, it sends its token and, except in Firefox, its first offer. If that socket is not ready,
// the page joins through /rtc, as the SDKs do.
package signal
