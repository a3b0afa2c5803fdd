// Package linkpb defines the messages that two nodes exchange over the QUIC link between them.
//
//   - control.proto: when a link opens, the dialling node sends a Hello on each connection and its peer replies with a
//     Welcome. Both then send Control messages to subscribe to each other's tracks.
//   - revoked.proto: each node sends its token revocations to every other node.
//
// A receiver ignores unknown fields and Control messages, so new ones can be added while older nodes are still running.
// It also ignores Control messages with an unknown handle, because both nodes may close a stream at the same time. It
// closes the connection if a Hello has an unknown kind or shares no protocol version with it.
package linkpb
