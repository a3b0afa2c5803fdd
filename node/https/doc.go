// Package https serves HTTP and TURN over TLS on one port, and provides the certificates for it.
//
//	client -- TLS -- port --+-- ALPN acme-tls/1 --- the CA's challenge, answered in the handshake
//	                        +-- first byte 0 to 3 -- TURN listener
//	                        +-- anything else ------ HTTP listener
//
// Browsers send no ALPN for TURN, so the first byte decides. HTTP is limited to version 1.1, which WebSocket needs.
//
// A certificate comes from files (files.go) or from a CA. For the latter, renewal.go decides when to order it, acme.go
// places the order, and storage.go keeps the result. The ACME client is acmez, on which certmagic is built. Unlike
// certmagic and autocert, it starts no goroutines, and contacts only the configured CA, only when it is called.
//
// Nodes with the same name share its certificate through the store, and one of them orders it (shared.go). All of them
// answer the challenge (challenge.go). entry.go reports a mesh whose nodes share no name.
//
// # After a takeover
//
// A node that resumes an order after another has taken its lease cannot renew or release that lease. Its removal of
// a challenge's answer is conditional, so it leaves that of the other order. If it replaces that answer, the other
// order fails and is retried, unless its own has succeeded. The shared certificate is reconciled: every node keeps the
// one that was issued last, and publishes it again if the store has an older one.
package https
