// Package join admits clients: it checks a join, asks placement for a node, and opens the session there. node/doc.go lists
// the steps.
//
//   - join.go: Service.Join handles a new participant.
//   - checks.go: Service.checkToken rejects tokens that have a valid signature but may no longer be used.
//   - resume.go: Service.resume finds the node that has a participant, or one that takes it over.
//   - proxy.go: Service.dialProxy forwards signalling when the client is connected to another node than its media node.
//   - trace.go: traced measures the steps of a join.
package join
