// Package rooms hosts the rooms that are open on a node, and connects them to the cluster. Package room implements a
// single room.
//
//   - registry.go: registry.get opens a room, and registry.placed updates or closes it when the Raft state changes.
//   - placement.go: Service.Create asks placement to create a room with the settings from settings.go.
//   - autocreate.go: Service.requireRoom keeps joins from creating rooms when room.auto_create is off.
//   - delete.go: Service.Delete leaves a tombstone, which keeps clients and partitioned nodes from reopening the room.
//   - visited.go: env.Visited stores that a room has had a participant, which decides its timeout.
//   - admission.go and quota.go: Service.Admit refuses new work under overload, and Service.reserve enforces a scope's quota.
//   - crash.go: registry.crashed delays the reopening of a room that keeps panicking.
//   - env.go: env.Send and the other methods of env give a room access to its node.
//   - links.go: Service.Message passes link messages and track requests to the rooms.
//   - standby.go: Service.standBy opens a room that only keeps a copy of another node's session records.
//   - changes.go: env.ShareChanges sends the server API's changes to a session to all nodes.
//   - renew.go: Service.renewTokens replaces the tokens that a revocation for a whole room has affected.
//   - routes.go: Service.Routes serves LiveKit's RoomService. dispatch.go sends each call to the right node, and
//     methods.go names the function that executes it there.
//   - drain.go: Service.Drain moves clients to other nodes.
package rooms
