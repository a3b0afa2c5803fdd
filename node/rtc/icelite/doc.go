// Package icelite is the node's ICE-lite agent (RFC 8445 section 2.5), over UDP and passive TCP (RFC 6544).
//
// A lite agent sends no connectivity checks and ignores the candidates that a client signals. It answers the checks
// that are authenticated with a session's password, and only ever sends to a path on which such a check arrived.
//
// A Responder serves all of a node's sessions. It handles each datagram on the goroutine that read it, so a Session has
// no goroutine or timer of its own. Only TCP connections have goroutines.
package icelite
