// Package admin is a node's interface for operators: the gRPC service behind the maille command, and the HTTP endpoints
// of the admin port.
//
//   - access.go: Allow authorizes calls on the cluster port.
//   - credential.go: credentials.identify finds out who is calling the admin port.
//   - calls.go: Service.call authorizes each call, contains its panics, and writes it to the audit log.
//   - status.go: Service.Status collects the state of all nodes, from which problems.go derives the list of problems.
//   - drain.go: Drain.Start moves a node's work to other nodes.
//   - http.go: Service.Server serves health checks, metrics, profiles and the console.
package admin
