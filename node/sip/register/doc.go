// Package register keeps SIP lines registered (RFC 3261 section 10), each from one node of the cluster.
//
//   - line.go runs the client while this node holds the line's store.Lease.
//   - client.go sends REGISTER, refreshes the binding, keeps the path through a NAT open, and unregisters.
//   - response.go interprets the registrar's responses, and computes when to refresh or retry.
//
// Each node registers its own Contact and removes only that one. If two nodes hold a line during a network partition,
// the registrar has two working bindings until the later claim wins.
package register
