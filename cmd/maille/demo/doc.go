// Package demo implements the two demos that the meeting page of "maille dev" offers to first-time visitors: a guest
// who joins from another region, and a node failure in the middle of the meeting.
//
// The guest is an ordinary participant that publishes video and quiet audio. It leaves when the visitor who invited it
// leaves. A node is stopped as if its process had been killed: its sockets are closed without notifying any peer.
package demo
