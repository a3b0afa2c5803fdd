// Package fec implements forward error correction (FEC) for the datagrams of a link. It does no I/O, and times are in
// nanoseconds.
//
// It uses a sliding-window linear code over GF(2^8), like RFC 8681. A source is the content of one protected datagram,
// and is sent unchanged. Each parity datagram is a linear combination of the most recent sources, so n lost sources are
// normally recovered by the next n parity datagrams that arrive. A block code would have to wait for the end of its
// block, and a link with a single video stream cannot fill a useful block within a round trip.
//
// Policy decides how much parity to send, Encoder produces it, and Decoder recovers sources from it.
package fec
