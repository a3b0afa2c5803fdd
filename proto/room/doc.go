// Package roompb defines the messages that the nodes serving a room exchange over link channels. They describe each
// node's participants (room.proto) and carry the data that those participants send (data.proto).
//
// A receiver ignores unknown fields and RoomMessages, so new ones can be added while older nodes are still running. It
// also ignores RoomMessages with a different room sid or epoch.
package roompb
