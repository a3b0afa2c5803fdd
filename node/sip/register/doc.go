// Package register keeps SIP lines registered (RFC 3261 section 10), each from one node of the cluster.
//
//   - line.go runs the client while this node holds the line's store.Lease.
//   - client.go sends REGISTER, refreshes the binding, keeps the path through a NAT open, and unregisters.
//   - response.go interprets the registrar's responses, and computes when to refresh or retry.
//
// # After a takeover
//
// The binding is reconciled. Each node registers its own Contact and removes only that one, but many registrars keep
// only a line's newest Contact. A former holder that was paused or cut off can therefore replace its successor's
// binding, and then remove its own. So the holder registers again whenever a peer leaves or returns, and after another
// node has unregistered, and repeats that at growing intervals. During a partition, both sides register the line.
package register
