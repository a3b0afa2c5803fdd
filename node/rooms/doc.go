// Package rooms hosts the rooms that are open on a node, and connects them to the cluster. Package room implements a
// single room.
//
//   - registry.go: registry.get opens a room, and registry.placed updates or closes it when the Raft state changes.
//   - placement.go: Service.Create asks placement to create a room with the settings from settings.go.
//   - env.go: env.Send and the other methods of env give a room access to its node.
//   - links.go: Service.Message passes link messages and track requests to the rooms.
//   - calls.go: Service.callRoom executes server API methods that other nodes forward.
//   - events.go: lifecycle.follow publishes room_started and room_finished.
//   - drain.go: Service.Drain moves clients to other nodes.
package rooms
