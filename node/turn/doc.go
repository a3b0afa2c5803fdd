// Package turn is the node's TURN server (RFC 8656), for clients behind firewalls that block both media ports. It
// relays only to this node's own media ports, and over UDP (remote.go) to those of the nodes that share its host name
// (siblings.go).
//
// github.com/pion/turn handles the control messages: allocations, permissions and channels. Media bypasses it. A
// datagram that arrives on a channel is passed to media.Server in memory, and datagrams for the client are written
// directly to its TURN connection. An allocation therefore has no socket for this node's media, and needs no port to be
// opened in the node's firewall.
//
//	client -- UDP, TCP, TLS -- port --+-- control messages -- pion/turn
//	                                  |                           | datagrams without a channel
//	                                  +-- ChannelData -- allocation -- media.RelayedPath -- media.Server
package turn
