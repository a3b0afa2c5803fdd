// Package cutover puts a cluster in front of a LiveKit deployment, and divides the rooms between the two sides. A node
// builds it only if cutover.url is set.
//
//   - signalling.go passes joins through a reverse proxy, and api.go and lists.go route the server API.
//   - workers.go registers each agent worker with LiveKit too, and phones.go tells package sip which PINs are LiveKit's.
//   - assign.go finds the side of a room, and sweep.go releases the names of rooms that have ended. Their decisions are
//     pure, in decide.go and plan.go.
//
// # Why a room is never on both sides
//
// A request that can open a room passes only under an Assignment, which Raft has committed. All other ways to open a
// room on the nodes end in rooms.Service.Place, which asks too. What remains is to delete an assignment safely, although
// nodes read it locally:
//
//  1. The leader marks the assignment of a room that is gone. A request that sees the mark must clear it through Raft.
//  2. A node is current if it has applied the leader's log within currentTimeout, and a request lasts at most
//     decideTimeout and forwardTimeout. After releaseDelay, no request of a current node can have missed the mark.
//  3. If the room has been absent all that time, the leader deletes the assignment, unless it has changed.
//
// A node that is not current may have missed all of this. It passes a request to LiveKit only while LiveKit lists the
// room, which keeps the leader from releasing it. Nobody can list the rooms of such a node, so the leader releases no
// name that the node may believe to be its side's, until the node returns or has left the cluster.
package cutover
