// Package join admits clients: it validates a join request, asks placement for a node, and opens the session on that
// node. node/doc.go lists the steps.
//
//   - join.go: Service.Join handles a new participant.
//   - checks.go: Service.checkToken rejects tokens that have a valid signature but may no longer be used.
//   - resume.go: Service.resume finds the node that serves a resuming participant, or another node to take over.
//   - fallback.go: Service.placeReachable avoids the nodes that a client's media cannot reach.
//   - proxy.go: Service.dialProxy forwards signalling when the client's WebSocket is not on its media node.
//   - trace.go: traced measures the steps of a join.
package join
